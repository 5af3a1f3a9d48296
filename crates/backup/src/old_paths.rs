//! Keeps a released method that rrecover itself no longer calls.

impl crate::Host {
    /// Sends the snapshot that OpenShift's own script takes. What else belongs to it comes with the files.
    #[doc(hidden)]
    pub async fn openshift_snapshot(
        &self,
        into: tokio::sync::mpsc::Sender<bytes::Bytes>,
    ) -> Result<(), String> {
        let script =
            rrecover_model::distribution::Distribution::OpenShift4.conventions().shell.snapshot;
        self.send(script.unwrap_or_default().to_owned(), into).await
    }
}
