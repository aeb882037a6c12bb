//! Simulates an administrator who applies a file that waives the second factor, and then rolls it back.

use serde_json::{Value, json};
use tessera_core::decide::config::{
    ApplyConfig, ChangeOptions, ExportConfig, RollbackConfig, RollbackTarget,
};

use super::world::World;

pub(super) fn apply_and_roll_back(world: &mut World) {
    let caller = world.site.state.caller.clone();
    world.site.as_admin("superadmin");
    let state = &mut world.site.state;
    let options = ChangeOptions::default();
    let apply =
        |file: &Value| ApplyConfig { document: file.to_string().as_str().into(), prune: true, options };
    let original = state.run(&ExportConfig).unwrap();
    let mut wrong = original.clone();
    let policies = wrong["policies"].as_object_mut().unwrap();
    policies.retain(|_, policy| policy["scope"] == "system" || policy["scope"] == "admin");
    wrong["policies"]["open"] =
        json!({ "scope": "authentication", "action": "passthru", "realm": "office, lab" });
    wrong["settings"]["PassOnUserNotFound"] = json!(true);

    let version = state.run(&apply(&wrong)).unwrap().version.unwrap();
    state.run(&RollbackConfig { target: RollbackTarget::Version(version - 1), options }).unwrap();
    let is_restored = state.decide(&apply(&original)).reply.unwrap().items.is_empty();
    state.caller = caller;
    world.log("a wrong file is applied and rolled back".to_owned());
    world.require(is_restored, "the rollback did not restore the configuration");
}
