//! A controller that finds metadata below the lowest level that it serves.

use metadata::feature::{RAUDAL_VERSION, RaudalVersion};
use metadata::v1;

use super::harness::{Single, TIMEOUT};

#[tokio::test(start_paused = true)]
async fn the_first_active_controller_migrates_older_metadata() {
    let single = Single::start().await;
    let name = RAUDAL_VERSION.to_owned();
    let older = v1::FeatureLevel { name, level: 13 };
    single.controller.commit(older.into()).await;

    let single = single.restart().await;
    let quorum = single.client.describe_quorum(TIMEOUT).await;
    quorum.expect("an active controller");
    assert_eq!(
        RaudalVersion::of(&single.controller.image()),
        RaudalVersion::OLDEST
    );
    single.controller.shutdown().await;
}
