//! CPU time and memory of processes, from `/proc`.

const TICKS_PER_SECOND: f64 = 100.0;

fn read(process: u32, file: &str) -> String {
    std::fs::read_to_string(format!("/proc/{process}/{file}")).unwrap_or_default()
}

pub(crate) fn named(processes: &[u32], name: &str) -> Vec<u32> {
    processes
        .iter()
        .copied()
        .filter(|process| read(*process, "comm").trim() == name)
        .collect()
}

/// User and system time.
pub(crate) fn cpu_seconds(processes: &[u32]) -> f64 {
    let ticks = |process: &u32| -> Option<f64> {
        let stat = read(*process, "stat");
        let times = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
        times.map(|field| field.parse::<f64>().ok()).sum()
    };
    processes.iter().filter_map(ticks).sum::<f64>() / TICKS_PER_SECOND
}

/// The sum of the peak (`VmHWM:`) or current (`VmRSS:`) resident sets.
pub(crate) fn mib(processes: &[u32], field: &str) -> f64 {
    let kib = |process: &u32| -> Option<f64> {
        read(*process, "status")
            .split_once(field)?
            .1
            .split_whitespace()
            .next()?
            .parse()
            .ok()
    };
    processes.iter().filter_map(kib).sum::<f64>() / 1024.0
}
