//! Translates the list of gateways and proxies that may report a client's address.
//!
//! Each entry is a path such as `proxy > gateway > clients`, in which a hop may report only an address of the next. A
//! single hop may report any address. Both `X-Forwarded-For` and the `client` parameter count.

use std::collections::BTreeSet;

use tessera_core::settings;

use crate::plan::Plan;
use crate::report::{Direction, Kind, Logins};

pub(super) const SETTING: &str = "OverrideAuthorizationClient";
const PROXIES: &str = "client.FORWARDED_PROXY";

pub(super) fn translate(value: &str, plan: &mut Plan) {
    let entry = plan.report.entry(Kind::Setting, SETTING);
    let paths: Vec<Vec<&str>> =
        value.split(',').map(|path| path.split('>').map(str::trim).collect()).collect();
    // The old server ignores the whole list if it cannot read one entry, but it reads more notations than Tessera.
    if paths.iter().flatten().any(|hop| hop.is_empty() || settings::check(PROXIES, hop).is_err()) {
        entry
            .mark_left_out(
                "an entry is not an address or a CIDR network, so clients get their gateway's address",
            )
            .note("list gateways in mayOverwriteClient, and proxies in http.trusted_proxies")
            .affect(Direction::Either, Logins::all());
        return;
    }
    let mut trusted = BTreeSet::new();
    for path in &paths {
        trusted.extend(path.first().copied());
        let [first, middle @ .., last] = path.as_slice() else { continue };
        // A network in the middle may contain the clients, which must not choose their own address.
        trusted.extend(middle.iter().copied().filter(|hop| !hop.contains('/')));
        if !middle.is_empty() || !last.ends_with("/0") {
            let clients = [first].into_iter().chain(middle).map(|hop| (*hop).to_owned()).collect();
            entry
                .note(format!("Tessera cannot limit a proxy to the path {}", path.join(" > ")))
                .note("review mayOverwriteClient, client.FORWARDED_PROXY and http.trusted_proxies")
                .affect(Direction::Either, Logins { clients, ..Logins::all() });
        }
    }
    entry.note("add any new proxy in front of Tessera to http.trusted_proxies");
    let list = Vec::from_iter(trusted).join(", ");
    for (key, value) in
        [("mayOverwriteClient", list.as_str()), (PROXIES, list.as_str()), ("client.X_FORWARDED_FOR", "True")]
    {
        plan.report.entry(Kind::Setting, SETTING).translate_to(key);
        plan.add_setting(key, value, false);
    }
}
