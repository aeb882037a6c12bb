//! `system/setupSecurityModule`. A running node has its keys in memory, so its module never needs unlocking.

use super::bootstrap::check_key;
use crate::decide::prelude::*;

pub const MODULE_NAME: &str = "default";

/// Queries or unlocks the security module. Requires no permission, because it must work before anything else does.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetupSecurityModule {
    /// `hsm_id`: the module to unlock.
    pub module: Option<String>,
    /// The name of the node's module. [`MODULE_NAME`] is always accepted as an alias.
    pub active: &'static str,
}

impl Request for SetupSecurityModule {
    /// Whether the node can decrypt secrets with its cluster key.
    type Reply = bool;

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let active = self.active;
        if let Some(module) = self.module.as_deref().filter(|module| ![active, MODULE_NAME].contains(module))
        {
            return Err(Refusal::Conflict(
                format!("the active security module is {active}, not '{module}'").into(),
            )
            .into());
        }
        let connected = check_key(cx.view.untracked_state(), cx.facts.keyring).is_ok();
        cx.audit.success = connected;
        Ok(connected)
    }
}

#[cfg(test)]
mod tests {
    use super::super::bootstrap::Bootstrap;
    use super::*;
    use crate::decide::test_state::TestState;
    use crate::secret::{KeyId, Keyring};

    #[test]
    fn the_module_is_connected_if_the_node_has_the_key() {
        let mut state = TestState::new();
        state.run(&Bootstrap::default()).unwrap();
        let ask = |module: Option<&str>| SetupSecurityModule {
            module: module.map(str::to_owned),
            active: "command",
        };
        assert_eq!(state.run(&ask(None)), Ok(true));
        assert_eq!(state.run(&ask(Some("default"))), Ok(true));
        assert_eq!(state.run(&ask(Some("command"))), Ok(true));
        assert!(state.run(&ask(Some("pkcs11"))).is_err());
        state.keyring = Keyring::new(KeyId(1), &[8; 32]);
        assert_eq!(state.run(&ask(None)), Ok(false));
    }
}
