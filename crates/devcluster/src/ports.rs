//! Free ports on loopback, below those that the system gives to outgoing connections: a node that is down for a while
//! must find its port free when it comes back.

use std::fs::File;
use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::Path;

use strongroom_client::Failure;
use strongroom_engine::ClockAndRandom;
use strongroom_types::msg;

const LOWEST: u16 = 10_240;
const RANGE_FILE: &str = "/proc/sys/net/ipv4/ip_local_port_range";

/// This many different ports that are free now.
pub fn free_ports(count: usize, system: &ClockAndRandom) -> Result<Vec<u16>, Failure> {
    let above =
        std::fs::read_to_string(RANGE_FILE).ok().and_then(|text| parse_lowest_ephemeral_port(&text)).unwrap_or(32_768);
    let above = above.max(LOWEST + 1000);
    let span = above - LOWEST;
    let turns = std::env::temp_dir().join("strongroom-ports");
    let drawn = u16::from_be_bytes(system.random_bytes());
    let start = reserve_port_offset(&turns, count, span, drawn).unwrap_or(drawn % span);
    let mut listening = Vec::new();
    for step in 0..span {
        if listening.len() == count {
            break;
        }
        let port = LOWEST + u16::try_from((u32::from(start) + u32::from(step)) % u32::from(span)).unwrap_or(0);
        if let Ok(listener) = TcpListener::bind((Ipv4Addr::LOCALHOST, port)) {
            listening.push((port, listener));
        }
    }
    if listening.len() < count {
        return Err(Failure::failed(msg!("dev-free-ports-insufficient", found = listening.len(), needed = count)));
    }
    Ok(listening.into_iter().map(|(port, _)| port).collect())
}

/// Where to begin, of `span` places: behind the ports that were given last. The port of a node that is down looks free, so
/// chance alone now and then gives it to another cluster. Without the file's word, it is `drawn`.
fn reserve_port_offset(path: &Path, count: usize, span: u16, drawn: u16) -> io::Result<u16> {
    let mut options = File::options();
    let file = options.read(true).write(true).create(true).custom_flags(libc::O_NOFOLLOW).open(path)?;
    file.lock()?;
    let mut bytes = [0; 2];
    let start = file.read_exact_at(&mut bytes, 0).map_or(drawn, |()| u16::from_be_bytes(bytes)) % span;
    let next = u16::try_from((usize::from(start) + count) % usize::from(span)).unwrap_or(0);
    file.write_all_at(&next.to_be_bytes(), 0).map(|()| start)
}

fn parse_lowest_ephemeral_port(range: &str) -> Option<u16> {
    range.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_differ_and_can_be_listened_on() {
        let ports =
            free_ports(9, &strongroom_bootstrap::clock::clock_and_random().expect("a system")).expect("nine ports");
        let mut distinct = ports.clone();
        distinct.sort_unstable();
        distinct.dedup();
        assert_eq!((ports.len(), distinct.len()), (9, 9));
    }

    #[test]
    fn a_cluster_gets_the_ports_behind_those_of_the_one_before() {
        let folder = tempfile::tempdir().expect("a folder");
        let turn = |drawn| reserve_port_offset(&folder.path().join("turns"), 18, 100, drawn).expect("a place");
        assert_eq!([turn(170), turn(75), turn(75)], [70, 88, 6]);
    }

    #[test]
    fn the_range_of_outgoing_connections_is_read() {
        assert_eq!(parse_lowest_ephemeral_port("32768\t60999\n"), Some(32_768));
        assert_eq!(parse_lowest_ephemeral_port(""), None);
    }
}
