//! Lanes of several nodes behind one simulated router with an endless queue, in simulated time.

use std::sync::Arc;

use tokio::{sync::mpsc, task::JoinSet, time::sleep};

use super::*;

const TRIP: Duration = Duration::from_millis(20);
const CLOCKS_APART: u32 = 3_000_000_000;
const RUN: Duration = Duration::from_secs(30);

/// The queues that other people's traffic keeps, on the way there and back.
#[derive(Clone, Copy, Default)]
struct Others {
    there: Duration,
    back: Duration,
}

struct Router {
    bytes_per_second: f64,
    free_at: Mutex<Instant>,
    others: Others,
}

/// What the lanes did once they had settled.
#[derive(Debug)]
struct Settled {
    /// Each lane's part of the line.
    shares: Vec<f64>,
    longest_queue: Duration,
    is_full: bool,
}

async fn send_for_ever(line: Arc<Line>, priority: Priority, router: Arc<Router>) {
    let flight = line.begin_transfer(Direction::Out, priority, &|_| ());
    let (send, mut sent) = mpsc::channel(1024);

    let sending = async {
        loop {
            let bytes = flight.wait_to_send_next_piece(1 << 20).await;
            let mut free_at = lock(&router.free_at);
            *free_at = free_at.max(Instant::now()) + Duration::from_secs_f64(bytes as f64 / router.bytes_per_second);
            let Others { there, back } = router.others;
            if send.try_send((*free_at + TRIP + there + back, bytes, back)).is_err() {
                break;
            }
        }
    };
    let arriving = async {
        while let Some((at, bytes, back)) = sent.recv().await {
            sleep_until(at).await;
            flight.record_arrived_bytes(
                bytes,
                clock_micros().wrapping_sub(CLOCKS_APART + u32::try_from(back.as_micros()).expect("short")),
            );
        }
    };
    tokio::join!(sending, arriving);
}

async fn simulate_lanes(mbit: f64, priorities: &[Priority]) -> Settled {
    simulate_lanes_with_cross_traffic(Others::default(), mbit, priorities).await
}

/// The lanes begin one after the other.
async fn simulate_lanes_with_cross_traffic(others: Others, mbit: f64, priorities: &[Priority]) -> Settled {
    let router = Arc::new(Router { bytes_per_second: mbit * 125_000.0, free_at: Mutex::new(Instant::now()), others });
    let mut lanes = JoinSet::new();
    let lines = Vec::from_iter(priorities.iter().map(|_| Arc::new(Line::new())));
    for (line, priority) in lines.iter().zip(priorities) {
        line.record_ping_round_trip(TRIP, Some(clock_micros().wrapping_sub(CLOCKS_APART)));
        lanes.spawn(send_for_ever(Arc::clone(line), *priority, Arc::clone(&router)));
        sleep(Duration::from_secs(1)).await;
    }
    sleep(RUN).await;
    let before = Vec::from_iter(lines.iter().map(|line| line.state().sent_bytes));
    let mut longest_queue = Duration::ZERO;
    for _ in 0..1000 {
        sleep(RUN / 1000).await;
        longest_queue = longest_queue.max(*lock(&router.free_at) - Instant::now());
    }
    let sent = lines.iter().zip(before).map(|(line, before)| (line.state().sent_bytes - before) as f64);
    let shares = sent.map(|bytes| bytes / router.bytes_per_second / RUN.as_secs_f64()).collect();
    Settled { shares, longest_queue, is_full: lines[0].state().is_full }
}

#[tokio::test(start_paused = true)]
async fn uploads_fill_any_line_in_equal_parts_and_leave_its_queue_short() {
    for (mbit, lanes) in [(0.5, 2), (2.0, 8), (6.0, 40), (20.0, 1), (100.0, 8)] {
        let settled = simulate_lanes(mbit, &vec![Priority::Foreground; lanes]).await;
        assert!(settled.shares.iter().sum::<f64>() > 0.97 && settled.is_full, "{mbit}: {settled:?}");
        assert!(settled.shares.iter().all(|share| (0.5..1.5).contains(&(share * lanes as f64))), "{mbit}: {settled:?}");
        assert!(settled.longest_queue < Duration::from_millis(220), "{mbit}: {settled:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn each_priority_gives_way_to_the_one_before_and_never_stops() {
    use Priority::{Background, FirstChunk, Foreground, UrgentRepair};
    for pair in [Background, UrgentRepair, Foreground, FirstChunk].windows(2) {
        let shares = simulate_lanes(20.0, pair).await.shares;
        assert!(shares[0] > 0.0 && shares[1] > 0.8, "{pair:?}: {shares:?}");
    }
    assert!(simulate_lanes(20.0, &[Background]).await.shares[0] > 0.97, "alone, it has the whole line");
}

#[tokio::test(start_paused = true)]
async fn a_transfer_that_waits_moves_only_while_the_one_before_it_does() {
    let line = Line::new();
    let moved = Mutex::new(Instant::now());
    let note = |until| *lock(&moved) = until;
    let first = line.begin_transfer(Direction::In, Priority::Foreground, &|_| ());
    let second = line.begin_transfer(Direction::In, Priority::Foreground, &note);
    while timeout(TRIP, first.wait_to_send_next_piece(1 << 20)).await.is_ok() {}
    let mut waiting = std::pin::pin!(second.wait_to_send_next_piece(1000));
    assert!(timeout(RUN, &mut waiting).await.is_err() && lock(&moved).elapsed() >= RUN);
    first.record_arrived_bytes(1, 0);
    assert!(timeout(2 * LOOK_EVERY, &mut waiting).await.is_err() && lock(&moved).elapsed() <= 2 * LOOK_EVERY);
    drop(first);
    assert_eq!(timeout(TRIP, waiting).await, Ok(1000), "what was given up leaves the window");
}

#[tokio::test(start_paused = true)]
async fn a_queue_on_the_way_back_slows_nothing_and_other_peoples_queue_does_not_starve_uploads() {
    let queue = Duration::from_millis(100);
    let none = Duration::ZERO;
    for (there, back, priority) in
        [(none, queue, Priority::Background), (queue, none, Priority::Foreground), (queue, none, Priority::FirstChunk)]
    {
        let settled = simulate_lanes_with_cross_traffic(Others { there, back }, 20.0, &[priority]).await;
        assert!(settled.shares[0] > 0.9, "{priority:?}: {settled:?}");
    }
}

/// The share of 20 Mbit/s that the last of these lanes gets in five minutes, with a turn of 20 s in each, and the queue
/// that the lanes keep at the end.
async fn simulate_background_turns(others: Others, priorities: &[Priority]) -> (f64, Duration) {
    let router = Arc::new(Router { bytes_per_second: 2_500_000.0, free_at: Mutex::new(Instant::now()), others });
    let mut lanes = JoinSet::new();
    let lines = Vec::from_iter(priorities.iter().map(|_| Arc::new(Line::new())));
    for (line, priority) in lines.iter().zip(priorities) {
        line.record_ping_round_trip(TRIP, Some(clock_micros().wrapping_sub(CLOCKS_APART)));
        lanes.spawn(send_for_ever(Arc::clone(line), *priority, Arc::clone(&router)));
    }
    for _ in 0..5 {
        lines.iter().for_each(|line| line.start_background_turn(Duration::from_secs(20)));
        sleep(Duration::from_secs(60)).await;
    }
    let share = lines[lines.len() - 1].state().sent_bytes as f64 / router.bytes_per_second / 300.0;
    (share, *lock(&router.free_at) - Instant::now())
}

#[tokio::test(start_paused = true)]
async fn repair_keeps_a_share_of_a_line_that_other_people_fill_and_still_gives_way_to_uploads() {
    use Priority::{Background, Foreground, UrgentRepair};
    let busy = Others { there: Duration::from_millis(100), ..Others::default() };
    let (share, queue) = simulate_background_turns(busy, &[Background]).await;
    assert!((0.15..0.4).contains(&share) && queue < TRIP, "{share}, and {queue:?} after the turn");
    let (share, _) = simulate_background_turns(busy, &[UrgentRepair]).await;
    assert!(share > 0.7, "{share}");
    for repair in [Background, UrgentRepair] {
        let (share, queue) = simulate_background_turns(Others::default(), &[Foreground, repair]).await;
        assert!(share < 0.2 && queue < Duration::from_millis(70), "{repair:?}: {share}, {queue:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn uploads_leave_a_line_to_a_reader_at_once_and_take_it_back() {
    let free_at = Mutex::new(Instant::now());
    let router = Arc::new(Router { bytes_per_second: 2_500_000.0, free_at, others: Others::default() });
    let mut lanes = JoinSet::new();
    let [reader, uploads @ ..] = [(); 9].map(|()| Arc::new(Line::new()));
    let mut begin = |line: &Arc<Line>, priority| {
        line.record_ping_round_trip(TRIP, Some(clock_micros().wrapping_sub(CLOCKS_APART)));
        lanes.spawn(send_for_ever(Arc::clone(line), priority, Arc::clone(&router)))
    };
    uploads.iter().for_each(|line| drop(begin(line, Priority::Foreground)));
    sleep(RUN).await;
    let second = Duration::from_secs(1);
    let reading = begin(&reader, Priority::FirstChunk);
    uploads.iter().for_each(|line| line.yield_to_first_chunks(second));
    sleep(second).await;
    assert!(reader.state().sent_bytes > 1_300_000, "{:?}", reader.state());
    reading.abort();
    let uploaded = || uploads.iter().map(|line| line.state().sent_bytes).sum::<u64>();
    let before = uploaded();
    sleep(2 * second).await;
    assert!(uploaded() - before > 4_500_000, "{}", uploaded() - before);
}
