//! The chart values for a cluster that has no network plugin yet, and so perhaps no working Services.

use std::net::{IpAddr, SocketAddr};

use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::Api;
use kubepkg_helm::{Helm, UpgradeRequest, Values};
use serde_json::{Value, json};

use crate::context::Context;
use crate::error::CliError;

#[derive(Debug, clap::Args)]
#[group(skip)]
pub(super) struct Arguments {
    /// Run on the node's network, so that the operator can install the network plugin; =false moves it back
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    host_network: Option<bool>,
    /// Address at which the operator reaches the API server; with --host-network, the one that it advertises if not set
    #[arg(long, value_name = "HOST:PORT")]
    api_server: Option<String>,
}

impl Arguments {
    /// Sets the values that the flags name, over those in `values`.
    pub(super) fn apply(&self, values: &mut Values) {
        if let Some(enabled) = self.host_network {
            values.merge(Values::from_json(json!({ "hostNetwork": enabled })));
        }
        let returns =
            self.host_network == Some(false) && !values.as_map().contains_key("apiServer");
        if let Some(address) = self.api_server.as_deref().or(returns.then_some("")) {
            values.merge(Values::from_json(json!({ "apiServer": address })));
        }
    }

    /// Gives `--host-network` the API server's address, unless this run or the `kept` values of an earlier one have it.
    pub(super) async fn find_api_server(
        &self,
        helm: &Helm,
        request: &mut UpgradeRequest,
        kept: Option<&Value>,
        context: &mut Context,
    ) -> Result<(), CliError> {
        if self.host_network != Some(true)
            || request.values.as_map().contains_key("apiServer")
            || kept.is_some_and(|address| address != "")
        {
            return Ok(());
        }
        let hint = || ["name its address with --api-server HOST:PORT".to_owned()];
        let endpoints =
            Api::<EndpointSlice>::namespaced(helm.cluster().client().clone(), "default")
                .get_opt("kubernetes")
                .await
                .map_err(|error| CliError::with_hints(error, hint()))?;
        let addresses = endpoints.as_ref().map(addresses).unwrap_or_default();
        let Some(address) = addresses.first() else {
            return Err(CliError::with_hints(
                "the API server advertises no address",
                hint(),
            ));
        };
        if addresses.len() > 1 {
            context.out.warning(&format!(
                "the operator uses only the API server at {address}; name their load balancer with --api-server"
            ));
        }
        let address = json!({ "apiServer": address.to_string() });
        request.values.merge(Values::from_json(address));
        Ok(())
    }
}

/// The ready addresses, in order.
fn addresses(slice: &EndpointSlice) -> Vec<SocketAddr> {
    let port = slice.ports.iter().flatten().find_map(|port| port.port);
    let mut found: Vec<_> = slice
        .endpoints
        .iter()
        .flatten()
        .filter(|endpoint| endpoint.conditions.as_ref().and_then(|is| is.ready) != Some(false))
        .flat_map(|endpoint| &endpoint.addresses)
        .filter_map(|ip| Some((ip.parse::<IpAddr>().ok()?, u16::try_from(port?).ok()?).into()))
        .collect();
    found.sort();
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_ready_endpoints_are_addresses() {
        let slice = json!({"addressType": "IPv6", "ports": [{"port": 6443}], "endpoints": [
            {"addresses": ["2001:db8::1"], "conditions": {"ready": false}}, {"addresses": ["2001:db8::2"]}]});
        let found = addresses(&serde_json::from_value(slice).unwrap());
        assert_eq!(found, ["[2001:db8::2]:6443".parse().unwrap()]);
    }
}
