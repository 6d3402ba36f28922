//! Acquires, extends and releases one lock of rslock on request, and prints the result and the times of each call.

use std::time::{Duration, UNIX_EPOCH};

use crate::rslock_holder::RslockHolder;

pub async fn run(addresses: &str, name: &str) {
    let addresses: Vec<String> = addresses.split(',').map(String::from).collect();
    let now = || UNIX_EPOCH.elapsed().unwrap_or_default().as_millis();
    let mut holder = RslockHolder::new(&addresses, name, Duration::ZERO);
    for line in std::io::stdin().lines().map_while(Result::ok) {
        let start = now();
        let ok = match line.split(' ').collect::<Vec<_>>().as_slice() {
            ["acquire", lease, suffix @ ..] => {
                let lease = Duration::from_millis(lease.parse().expect("milliseconds"));
                let name = name.to_owned() + &suffix.concat();
                holder = RslockHolder::new(&addresses, &name, lease);
                holder.try_lock().await
            }
            ["extend"] => holder.extend().await,
            _ => {
                holder.unlock().await;
                false
            }
        };
        println!("{ok} {start} {}", now());
    }
}
