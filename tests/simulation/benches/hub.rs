//! The cost of a hub with 20 and 200 embedded members of 20 packages each. Numeric arguments replace the sizes.
//!
//! The hub runs in a child process and reaches every server over TLS on loopback, so that its memory and CPU time,
//! read from `/proc`, are its own.

#![expect(clippy::print_stdout, reason = "a benchmark")]

use std::process::Stdio;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};
use std::{env, fs};

use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::{Client, Config};
use kubepkg_api::ApiGroup;
use kubepkg_api::v1::PackageSet;
use kubepkg_controller::hub::Hub;
use kubepkg_simulation::hub::servers::{Outcome, apply, operate, register, server, until_set};
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, Command};

const KUBECONFIG: &str = "KUBEPKG_BENCH_HUB";
const PACKAGES: usize = 20;
const IDLE: Duration = Duration::from_secs(10);

static WRITES: AtomicU32 = AtomicU32::new(0);

fn counting(config: Config) -> kube::Result<Client> {
    let client = kubepkg_connect::client(config)?;
    let service = tower::service_fn(move |request: http::Request<_>| {
        WRITES.fetch_add(
            (request.method() != http::Method::GET).into(),
            Ordering::Relaxed,
        );
        let client = client.clone();
        async move { client.send(request).await }
    });
    Ok(Client::new(service, "default"))
}

/// Runs the hub, and answers each line of input with resident KiB, CPU milliseconds and the number of writes.
async fn serve(kubeconfig: &str) -> Outcome {
    let config = Config::from_custom_kubeconfig(
        Kubeconfig::from_yaml(kubeconfig)?,
        &KubeConfigOptions::default(),
    )
    .await?;
    tokio::spawn(
        Hub::new(counting(config)?, ApiGroup::default())
            .connector(counting)
            .run(std::future::pending()),
    );
    for _ in std::io::stdin().lines() {
        let status = fs::read_to_string("/proc/self/status")?;
        let resident = status
            .split_whitespace()
            .skip_while(|word| *word != "VmRSS:")
            .nth(1)
            .ok_or("no VmRSS")?;
        let cpu = Duration::try_from(rustix::time::clock_gettime(
            rustix::time::ClockId::ProcessCPUTime,
        ))?;
        println!(
            "[{resident}, {}, {}]",
            cpu.as_millis(),
            WRITES.load(Ordering::Relaxed)
        );
    }
    Ok(())
}

async fn sample(hub: &mut Child) -> Outcome<[f64; 3]> {
    hub.stdin
        .as_mut()
        .ok_or("no input")?
        .write_all(b"\n")
        .await?;
    let line = BufReader::new(hub.stdout.as_mut().ok_or("no output")?)
        .lines()
        .next_line()
        .await?;
    Ok(serde_json::from_str(&line.unwrap_or_default())?)
}

async fn measure(members: u32) -> Outcome {
    let hub = server(0).await?;
    let mut listeners = vec![hub.listen()?];
    let mut child = Command::new(env::current_exe()?)
        .env(KUBECONFIG, listeners[0].kubeconfig())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()?;
    let set = async |count: usize, state: &str| {
        let packages: Vec<_> = (0..count)
            .map(|index| json!({"name": format!("p{index}"), "spec": {"version": "1.0.0"}}))
            .collect();
        apply::<PackageSet>(&hub, "all", json!({}), json!({"packages": packages})).await?;
        until_set(&hub, "all", Some(state)).await
    };
    set(0, "NoClusters").await?;
    let empty = sample(&mut child).await?;
    for index in 0..members {
        let member = server(u64::from(index) + 1).await?;
        let listener = member.listen()?;
        register(
            &hub,
            &format!("m{index}"),
            json!({}),
            &listener.kubeconfig(),
        )
        .await?;
        tokio::spawn(operate(member, Duration::ZERO));
        listeners.push(listener);
    }
    let ready = format!("\"{members} of {members} clusters ready\"");
    set(0, &ready).await?;
    let started = Instant::now();
    set(PACKAGES, &ready).await?;
    let (rollout, busy) = (started.elapsed().as_secs_f64(), sample(&mut child).await?);
    tokio::time::sleep(IDLE).await;
    let idle = sample(&mut child).await?;
    let [memory, cpu, writes] =
        [0, 1, 2].map(|index| (busy[index] - empty[index]) / f64::from(members));
    println!(
        "| {members} | {rollout:.1} s | {cpu:.1} ms | {memory:.0} KiB | {writes:.1} | {} |",
        idle[2] - busy[2]
    );
    Ok(())
}

#[tokio::main]
async fn main() -> Outcome {
    if let Ok(kubeconfig) = env::var(KUBECONFIG) {
        return serve(&kubeconfig).await;
    }
    // Each member needs several connections.
    let files = rustix::process::Resource::Nofile;
    let maximum = rustix::process::getrlimit(files).maximum;
    rustix::process::setrlimit(
        files,
        rustix::process::Rlimit {
            current: maximum,
            maximum,
        },
    )?;
    let sizes: Vec<u32> = env::args().flat_map(|argument| argument.parse()).collect();
    println!(
        "| members | rollout of {PACKAGES} packages | hub CPU per member | hub memory per member | writes per member | writes in {IDLE:?} idle |"
    );
    println!("|--:|--:|--:|--:|--:|--:|");
    for members in if sizes.is_empty() {
        vec![20, 200]
    } else {
        sizes
    } {
        Box::pin(measure(members)).await?;
    }
    Ok(())
}
