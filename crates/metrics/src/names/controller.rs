//! The cluster as the active controller sees it. Other controllers tell 0, so that a sum over all nodes counts once.

use super::{MetricFamily, MetricType};

families! {
    ACTIVE Gauge "kafka_controller_kafkacontroller_activecontrollercount" [] "1 on the active controller, 0 on the other controllers.";
    BROKERS Gauge "kafka_controller_kafkacontroller_activebrokercount" [] "Number of registered brokers that are not fenced.";
    FENCED Gauge "kafka_controller_kafkacontroller_fencedbrokercount" [] "Number of registered brokers that are fenced.";
    BROKER_STATE Gauge "kafka_controller_kafkacontroller_brokerregistrationstate" ["broker"] "Registration state of the broker: 10 fenced, 20 in controlled shutdown, 30 active.";
    TOPICS Gauge "kafka_controller_kafkacontroller_globaltopiccount" [] "Number of topics in the cluster.";
    PARTITIONS Gauge "kafka_controller_kafkacontroller_globalpartitioncount" [] "Number of partitions in the cluster.";
    OFFLINE Gauge "kafka_controller_kafkacontroller_offlinepartitionscount" [] "Number of offline partitions, which have no leader.";
    IMBALANCE Gauge "kafka_controller_kafkacontroller_preferredreplicaimbalancecount" [] "Number of partitions whose leader is not the preferred replica.";
    UNCLEAN_ELECTIONS Counter "kafka_controller_controllerstats_uncleanleaderelections_total" [] "Number of unclean leader elections by this controller, in which the new leader may lack acknowledged records.";
    ELECTIONS Counter "raudal_leader_elections_total" [] "Number of leader elections by this controller, excluding those for new partitions.";
    FENCINGS Counter "raudal_broker_fencings_total" [] "Number of times that this controller has fenced a broker.";
}
