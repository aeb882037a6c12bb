//! `/admin/grouplist`: directory groups (Tessera only).

use reqwest::Method;
use tessera_proto::GroupList;

use crate::client::Client;
use crate::error::ClientError;

impl Client {
    /// Reads the groups of one realm, or of all permitted realms, from their directories.
    pub async fn groups(&self, realm: Option<&str>) -> Result<GroupList, ClientError> {
        let parameters = [("realm", realm.unwrap_or_default()), ("refresh", "true")];
        self.slow_call(Method::GET, "/admin/grouplist", &parameters).await?.into_value()
    }
}
