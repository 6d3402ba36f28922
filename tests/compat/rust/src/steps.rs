//! Acquires, extends and releases one lock of rslock on request, and prints the result and the times of each call.

use std::time::{Duration, UNIX_EPOCH};

use crate::rslock_holder::RslockHolder;

pub async fn run(addresses: &str, name: &str) {
    let addresses: Vec<String> = addresses.split(',').map(String::from).collect();
    let now = || UNIX_EPOCH.elapsed().unwrap_or_default().as_millis();
    let mut holder = RslockHolder::new(&addresses, name, Duration::ZERO);
    for line in std::io::stdin().lines().map_while(Result::ok) {
        let start = now();
        let request: Vec<&str> = line.split(' ').collect();
        if let [_, lease, suffix @ ..] = request.as_slice() {
            let lease = Duration::from_millis(lease.parse().expect("milliseconds"));
            holder = RslockHolder::new(&addresses, &(name.to_owned() + &suffix.concat()), lease);
        }
        let (ok, note) = match request[0] {
            "acquire" => (holder.try_lock().await, String::new()),
            "wait" => match holder.lock().await {
                Ok(()) => (true, String::new()),
                Err(e) => (false, e.to_string()),
            },
            "extend" => (holder.extend().await, String::new()),
            _ => {
                holder.unlock().await;
                (false, "untold".into())
            }
        };
        println!("{ok} {start} {} {note}", now());
    }
}
