//! The real registry program.

use std::net::TcpStream;

use kubepkg_sandbox::DockerRegistry;

#[test]
fn registries_run_beside_each_other_and_end_with_their_values() {
    let (one, two) = (
        DockerRegistry::start().unwrap(),
        DockerRegistry::start_with_password().unwrap(),
    );
    assert_ne!(one.address(), two.address());
    let address = one.address();
    drop(one);
    assert!(TcpStream::connect(address).is_err());
    assert!(TcpStream::connect(two.address()).is_ok());
}
