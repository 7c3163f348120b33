//! Features that are not there, as clients ask for them.

use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::describe_acls::DescribeAclsRequest;
use protocol::messages::describe_client_quotas::DescribeClientQuotasRequest;
use protocol::messages::describe_transactions::DescribeTransactionsRequest;
use protocol::messages::describe_user_scram_credentials::{
    DescribeUserScramCredentialsRequest, UserName,
};
use protocol::messages::list_transactions::ListTransactionsRequest;
use protocol::messages::share_group_describe::ShareGroupDescribeRequest;

use super::*;

#[tokio::test]
async fn who_asks_for_what_was_never_set_up_hears_so_in_kafkas_words() {
    let broker = TestBroker::start().await;
    let client = broker.client().await;

    let acls = client.call(&DescribeAclsRequest::default(), 3).await;
    assert_code(acls.error_code, ErrorCode::SecurityDisabled);
    let creations = vec![AclCreation::default(); 2];
    let created = client.call(&CreateAclsRequest { creations }, 3).await;
    assert_eq!(created.results.len(), 2);
    assert_code(created.results[1].error_code, ErrorCode::SecurityDisabled);

    let quotas = client
        .call(&DescribeClientQuotasRequest::default(), 1)
        .await;
    assert_eq!((quotas.error_code, quotas.entries), (0, Some(Vec::new())));

    let all = DescribeUserScramCredentialsRequest { users: None };
    let all = client.call(&all, 0).await;
    assert_eq!((all.error_code, all.results.len()), (0, 0));
    let name = "ana".into();
    let users = Some(vec![UserName { name }]);
    let one = DescribeUserScramCredentialsRequest { users };
    let one = client.call(&one, 0).await;
    assert_code(one.results[0].error_code, ErrorCode::ResourceNotFound);

    let states = ListTransactionsRequest {
        state_filters: vec!["Ongoing".into(), "Unheard".into()],
        ..ListTransactionsRequest::default()
    };
    let listed = client.call(&states, 1).await;
    assert_eq!(listed.unknown_state_filters, ["Unheard"]);
    let transactional_ids = vec!["t".into()];
    let described = DescribeTransactionsRequest { transactional_ids };
    let described = client.call(&described, 0).await;
    let state = &described.transaction_states[0];
    assert_code(state.error_code, ErrorCode::NotCoordinator);

    let groups = ShareGroupDescribeRequest {
        group_ids: vec!["g".into()],
        ..ShareGroupDescribeRequest::default()
    };
    let groups = client.call(&groups, 1).await;
    assert_code(groups.groups[0].error_code, ErrorCode::UnsupportedVersion);
}
