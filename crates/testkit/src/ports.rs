//! Ports for processes that a test configures by itself, and that bind them later.

use std::fs::{self, File};
use std::net::{IpAddr, TcpListener};
use std::ops::Range;
use std::sync::Mutex;

/// Below the ports of trial clusters, and below those that the system gives out.
const PORTS: Range<u16> = 9000..10_200;

/// The first of three ports in a row that are free at this address. No other test gets them while this process lives.
///
/// # Panics
/// Where none are left.
#[must_use]
pub fn reserve_three_consecutive_ports(address: IpAddr) -> u16 {
    static LOCKS: Mutex<Vec<File>> = Mutex::new(Vec::new());
    let folder = std::env::home_dir().expect("a home").join(".cache/strongroom/test-ports");
    fs::create_dir_all(&folder).expect("a folder");
    for first in PORTS.step_by(3) {
        let lock = File::create(folder.join(first.to_string())).expect("a file");
        if lock.try_lock().is_ok() && (first..first + 3).all(|port| TcpListener::bind((address, port)).is_ok()) {
            LOCKS.lock().expect("unpoisoned").push(lock);
            return first;
        }
    }
    panic!("no three ports of {PORTS:?} are free at {address}")
}
