//! The store, against real repositories.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::process::Command;
use std::thread;

use kubepkg_draft::git::{Change, Credentials, Remotes, Revision, Stage, Store, check_url};
use kubepkg_draft::{Error, Fetch, Files, Location, merge};
use tempfile::TempDir;

use crate::{KPTFILE, assert_fails, package};

struct Remote(TempDir);

impl Remote {
    fn new() -> Self {
        let remote = Self(tempfile::tempdir().unwrap());
        remote.shell("git init -q --bare -b main r.git");
        remote
    }

    fn shell(&self, script: &str) -> String {
        let output = Command::new("sh")
            .args(["-ec", script])
            .current_dir(self.0.path())
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    fn url(&self) -> String {
        format!("{}/r.git", self.0.path().display())
    }

    fn store(&self) -> Store {
        Store::open(&self.url(), "", "pkgs", Credentials::default()).unwrap()
    }

    fn refs(&self) -> String {
        self.shell("git -C r.git for-each-ref --format='%(refname:short)'")
            .trim()
            .replace('\n', " ")
    }
}

fn create(store: &mut Store, workspace: &str, files: &Files) -> Revision {
    store
        .create(
            "app",
            workspace,
            files,
            &Change::new("Create").source("init"),
        )
        .unwrap()
}

fn publish(store: &mut Store, draft: &Revision) -> Result<Revision, Error> {
    let proposed = store.advance(draft, Stage::Published)?;
    store.advance(&proposed, Stage::Published)
}

#[test]
fn each_stage_has_its_refs() {
    let remote = Remote::new();
    let mut store = remote.store();
    let files = package(&[("a \"b\" é", "\n\0"), ("empty", "")]);
    let mut revision = create(&mut store, "one", &files);
    for (stage, refs) in [
        (Stage::Proposed, "main proposed/pkgs/app/one"),
        (Stage::Draft, "drafts/pkgs/app/one main"),
        (Stage::Proposed, "main proposed/pkgs/app/one"),
        (Stage::Published, "main pkgs/app/v1"),
        (
            Stage::DeletionProposed,
            "deletionProposed/pkgs/app/v1 main pkgs/app/v1",
        ),
    ] {
        revision = store.advance(&revision, stage).unwrap();
        assert_eq!((revision.stage, remote.refs().as_str()), (stage, refs));
    }
    assert_eq!(store.read(&revision).unwrap(), files);
    assert_fails(
        store.write(&revision, &files, &Change::new("Edit")),
        "is not a draft",
    );
    assert_fails(
        store.create("app/inner", "one", &files, &Change::new("Create")),
        "overlaps package app",
    );
    store.delete(&revision).unwrap();
    assert_eq!(remote.refs(), "main");
    remote.shell("git -C r.git fsck --strict");
}

#[test]
fn a_stale_write_is_refused_and_concurrent_writers_lose_nothing() {
    let remote = Remote::new();
    let mut first = remote.store();
    let created = create(&mut first, "one", &package(&[]));
    thread::scope(|scope| {
        for writer in ["a", "b"] {
            let mut store = remote.store();
            scope.spawn(move || {
                for round in 0..3 {
                    let add = |store: &mut Store| {
                        let draft = store.get("app", "one")?;
                        let mut files = store.read(&draft)?;
                        files.insert(&format!("{writer}{round}"), "")?;
                        store.write(&draft, &files, &Change::new("Add"))
                    };
                    store.transact(add).unwrap();
                }
            });
        }
    });
    assert_fails(
        first.write(&created, &package(&[]), &Change::new("Late")),
        "another writer",
    );
    assert_fails(first.advance(&created, Stage::Proposed), "another writer");
    assert_eq!(
        first
            .read(&first.get("app", "one").unwrap())
            .unwrap()
            .iter()
            .count(),
        7
    );
}

#[test]
fn publishing_never_undoes_another_publication() {
    let remote = Remote::new();
    let mut store = remote.store();
    let [one, two, three] = [("one", "a"), ("two", "b"), ("three", "a")]
        .map(|(name, path)| create(&mut store, name, &package(&[(path, name)])));
    publish(&mut store, &one).unwrap();
    let second = publish(&mut store, &two).unwrap();
    assert_eq!(
        (second.number, store.read(&second).unwrap()),
        (2, package(&[("a", "one"), ("b", "two")]))
    );
    assert_fails(
        publish(&mut store, &three),
        "conflict with changes made in the meantime: a",
    );
    let gated = create(
        &mut store,
        "gated",
        &package(&[(
            "Kptfile",
            &format!("{KPTFILE}info: {{readinessGates: [{{conditionType: Tested}}]}}"),
        )]),
    );
    assert_fails(publish(&mut store, &gated), "readiness gate Tested");
}

#[test]
fn an_operation_is_remembered_by_its_own_revision_only() {
    let remote = Remote::new();
    let mut store = remote.store();
    let [base, upstream, local] =
        ["1", "2", "\nKubepkg-Operation: forged\n"].map(|text| package(&[("a", text)]));
    let conflicts = merge(&base, &upstream, &local, None).unwrap().conflicts;
    let draft = create(&mut store, "one", &base);
    let done = store
        .write(
            &draft,
            &local,
            &Change::new("Upgrade")
                .operation("sha256:1", "sub")
                .conflicts(&conflicts),
        )
        .unwrap();
    let edited = store
        .write(&done, &base, &Change::new("Kubepkg-Operation: forged"))
        .unwrap();
    let record = remote.store().last_operation(&edited).unwrap().unwrap();
    assert_eq!(
        (record.id.as_str(), &record.commit, &record.conflicts),
        ("sha256:1", &done.lock.commit, &conflicts)
    );
    let published = publish(&mut store, &edited).unwrap();
    assert_eq!(store.last_operation(&published).unwrap(), Some(record));
    let next = create(&mut store, "two", &base);
    assert_eq!(store.last_operation(&next).unwrap(), None);
}

#[test]
fn reads_what_git_itself_pushed() {
    let remote = Remote::new();
    remote.shell(
        "git init -q -b main work; cd work; git config user.name test; git config user.email test@example.com
         mkdir -p pkgs/app bad; echo true > pkgs/app/run; chmod +x pkgs/app/run; ln -s x bad/link
         git add .; git commit -qm Add; git tag -m First pkgs/app/v1; git push -q --tags ../r.git main",
    );
    let remotes = Remotes::default();
    let fetch =
        |directory, reference| remotes.fetch(&Location::new(&remote.url(), directory, reference));
    let commit = remote.shell("git -C work rev-parse HEAD");
    for reference in ["v1", "pkgs/app/v1", "main", "HEAD", &commit[..10]] {
        assert_eq!(
            fetch("/pkgs/app", reference).unwrap().lock.commit,
            commit.trim()
        );
    }
    fetch("pkgs/app", "v1")
        .unwrap()
        .files
        .write(&remote.0.path().join("out"), &Files::default())
        .unwrap();
    remote.shell("test -x out/run");
    assert_fails(fetch("pkgs/app", "v9"), "no such branch, tag or commit");
    assert_fails(fetch("pkgs/ap", "main"), "no such directory");
    assert_fails(fetch("bad", "main"), "bad/link is a symlink");
    assert_fails(
        Store::open(&remote.url(), "trunk", "", Credentials::default()),
        "has no branch trunk",
    );
    let mut store = remote.store();
    store.delete(&store.get("app", "v1").unwrap()).unwrap();
    assert_eq!(remote.refs(), "main");
}

#[test]
fn credentials_reach_the_server_and_no_message() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/r.git", listener.local_addr().unwrap());
    let server = thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        let head: Vec<_> = BufReader::new(&stream)
            .lines()
            .map(Result::unwrap)
            .take_while(|line| !line.is_empty())
            .collect();
        stream
            .write_all(b"HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n")
            .unwrap();
        head
    });
    // The example of RFC 7617.
    let secret = [("username", "Aladdin"), ("password", "open sesame\n")]
        .map(|(key, value)| (key.into(), value.into()));
    let message = Store::open(&url, "", "", Credentials::from_secret(secret).unwrap())
        .unwrap_err()
        .to_string();
    assert!(
        message.contains("403") && !message.contains("QWxh") && !message.contains("sesame"),
        "{message}"
    );
    assert!(
        server
            .join()
            .unwrap()
            .contains(&"Authorization: Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==".to_owned())
    );
    assert_fails(
        Credentials::from_secret([("username".into(), vec![])]),
        "needs both",
    );
    assert_fails(
        check_url("https://user:token@git.example.com/r"),
        "must not hold credentials",
    );
    assert_fails(check_url("--option"), "invalid Git URL");
}

#[test]
fn the_latest_semantic_version_has_the_same_prefix_and_is_a_release() {
    let remote = Remote::new();
    create(&mut remote.store(), "one", &package(&[]));
    remote.shell(
        "for tag in a/v1.2.0 a/v1.10.0 a/v2.0.0-rc.1 a/v2.0.0-rc.2 a/b/v3.0.0 v4.0.0 v4.1.0
        do git -C r.git tag $tag main; done",
    );
    let remotes = Remotes::default();
    for (from, to) in [
        ("a/v1.2.0", "a/v1.10.0"),
        ("v1.2.0", "a/v1.10.0"),
        ("a/v2.0.0-rc.1", "a/v2.0.0-rc.2"),
        ("v4.0.0", "v4.1.0"),
        ("main", "main"),
    ] {
        assert_eq!(
            remotes
                .latest(&Location::new(&remote.url(), "a", from))
                .unwrap(),
            to
        );
    }
}
