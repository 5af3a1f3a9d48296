//! Runs steps by name in tests.

use crate::modules::find;
use crate::{Args, Context, ModuleError, Outcome};
use rrecover_testing::etcd::Cluster;
use serde_json::Value;

/// Runs a module by its name, as a playbook would.
pub(crate) async fn task(
    context: &Context,
    module: &str,
    args: Value,
) -> Result<Outcome, ModuleError> {
    let module = find(module).unwrap();
    let Value::Object(args) = args else { panic!("arguments are a map") };
    for name in args.keys() {
        assert!(
            module.parameters().iter().any(|parameter| parameter.name == name),
            "`{}` has no parameter `{name}`",
            module.name()
        );
    }
    module.run(context, &Args(args)).await
}

/// Runs steps against a local etcd cluster.
pub(crate) trait Tasks {
    /// Runs a step against the member with this index.
    async fn task(&self, index: usize, module: &str, args: Value) -> Result<Outcome, ModuleError>;
}

impl Tasks for Cluster {
    async fn task(&self, index: usize, module: &str, args: Value) -> Result<Outcome, ModuleError> {
        task(&self.context(), module, self.args(index, &args)).await
    }
}
