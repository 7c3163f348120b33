"""What Helm renders, and which values it refuses."""

import json
import pathlib
import re
import shutil
import tempfile
import unittest

import yaml
from chart import CHART, EXAMPLES, ROOT, HelmError, helm, render, template

EVERYTHING = {}
for example in "tls-scram", "cert-manager", "dedicated-controllers", "external-load-balancer", "bucket", "monitoring":
    EVERYTHING |= EXAMPLES[example]

# Values, and what the error must mention.
REFUSED = {
    "replicaCount: 3": "replicaCount",
    "tls: {enable: true}": "enable",
    "controllers: {replicas: 2}": "controllers/replicas",
    "replicas: 2": "at least controllers.replicas",
    "{replicas: 2, controllers: {dedicated: true}}": "default.replication.factor",
    "prune: [topics]": "prune",
    "topics: [{name: a, partitons: 3}]": "partitons",
    "topics: [{name: a, replicationFactor: 4}]": "replicationFactor of topic a",
    "config: {log.dirs: /tmp}": "log.dirs cannot be set",
    "config: {'log.dirs ': /tmp}": "log.dirs ",
    "config: {node.id: 7}": "node.id cannot be set",
    "config: {raudal.topic.policy.max.partitions: 2}": "set it in brokerConfigs",
    "config: {min.insync.replicas: 2}": "set it in brokerConfigs",
    "config: {log.roll.ms: 9223372036854775807}": "log.roll.ms",
    "config: {log.retention.hours: 1000}": "log.retention.hours cannot be set",
    "tieredStorage: {url: 'file:///tmp/bucket'}": "persistent volume",
    "controllers: {storage: {size: 100Gi}}": "need controllers.dedicated",
    "{config: {log.roll.hours: 1}, brokerConfigs: {log.roll.ms: 1d}}": "overridden by brokerConfigs",
    "extraEnv: [{name: KAFKA_LOG_DIRS, value: /tmp}]": "KAFKA_LOG_DIRS",
    "extraVolumeMounts: [{name: a, mountPath: /var/lib/raudal/data}]": "would hide the data",
    "tls: {secretName: a}": "need tls.enabled",
    "auth: {users: [{name: a, secretName: a}]}": "need auth.enabled",
    "tls: {migration: prepare}": "need tls.enabled",
    "auth: {otherNodeSecret: a}": "need auth.enabled",
    "auth: {oidcSecret: a}": "single sign-on needs",
    "config: {http.oidc.client.id: a}": "single sign-on needs",
    "config: {http.oidc.client.secret: a}": "use auth.oidcSecret",
    "fullnameOverride: Kafka": "fullnameOverride",
    "auth: {enabled: true}": "needs auth.nodeSecret",
    "external: {enabled: true, host: example.com, loadBalancerSourceRanges: [10.0.0.0/8]}": "must contain {id}",
    "external: {enabled: true}": "loadBalancerSourceRanges",
    "external: {enabled: true, annotations: {example.com/load-balancer-internal: 'false'}}": "loadBalancerSourceRanges",
}


class ManifestTests(unittest.TestCase):
    def test_helm_lint_passes(self):
        helm("lint", "--strict", CHART)
        helm("lint", "--strict", CHART, "--values", "-", stdin=json.dumps(EVERYTHING))

    def test_the_chart_has_the_version_of_the_workspace(self):
        chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
        version = re.search(r'^version = "(.*)"', (ROOT / "Cargo.toml").read_text(), re.MULTILINE)[1]
        self.assertEqual([chart["version"], chart["appVersion"]], [version, version])

    def test_wrong_values_are_refused_by_name(self):
        for values, message in REFUSED.items():
            with self.subTest(values), self.assertRaisesRegex(HelmError, re.escape(message)):
                template("---\n" + values)

    def test_a_second_rendering_from_the_package_is_identical(self):
        with tempfile.TemporaryDirectory() as directory:
            helm("package", CHART, "--destination", directory)
            (package,) = pathlib.Path(directory).iterdir()
            self.assertEqual(template(json.dumps(EVERYTHING), chart=package), template(json.dumps(EVERYTHING)))

    def test_config_restarts_pods_but_replicas_and_topics_do_not(self):
        def pods(changes):
            manifests = render(EVERYTHING | changes)
            return [manifests[f"StatefulSet/{name}"]["spec"]["template"] for name in ("kafka", "kafka-controller")]

        self.assertEqual(pods({}), pods({"replicas": 3, "topics": [], "brokerConfigs": {"min.insync.replicas": 2}}))
        self.assertNotEqual(pods({}), pods({"config": {"num.partitions": 2}}))

    def test_one_controller_does_not_limit_topics_to_one_replica(self):
        for controllers, factors in (1, set()), (3, {"3"}), (5, {"3"}):
            text = template(json.dumps({"replicas": 5, "controllers": {"replicas": controllers}}))
            self.assertEqual(set(re.findall(r"default\.replication\.factor=(\d+)", text)), factors)

    def test_a_release_name_that_yaml_would_read_as_a_boolean_stays_text(self):
        self.assertNotRegex(template(json.dumps(EVERYTHING), "off"), r"(: |- |\[)off(\n|, |}|\])")

    def test_roles_name_their_objects_and_the_cluster_role_is_optional(self):
        external = {"enabled": True, "loadBalancerSourceRanges": ["10.0.0.0/8"]}
        manifests = render({"rack": {"nodeLabel": ""}, "external": external})
        rules = [rule for name, role in manifests.items() if "Role/" in name for rule in role["rules"]]
        resources = {resource for rule in rules for resource in rule["resources"]}
        self.assertEqual(resources, {"configmaps", "jobs", "pods", "services", "statefulsets"})
        self.assertTrue(all(rule["resourceNames"] for rule in rules))

    def test_spreading_over_hosts_keeps_the_anti_affinity_of_the_values(self):
        key = "requiredDuringSchedulingIgnoredDuringExecution"
        values = {"spread": {"hosts": "required"}, "affinity": {"podAntiAffinity": {key: [{"topologyKey": "row"}]}}}
        terms = render(values)["StatefulSet/kafka"]["spec"]["template"]["spec"]["affinity"]["podAntiAffinity"][key]
        self.assertEqual([term["topologyKey"] for term in terms], ["row", "kubernetes.io/hostname"])

    def test_openshift_can_choose_the_user(self):
        self.assertNotRegex(template("podSecurityContext: {runAsUser: null, fsGroup: null}"), "runAsUser:|fsGroup:")

    def test_two_subcharts_share_no_name_or_selector_with_each_other_or_their_parent(self):
        parent = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "shop"
        helm("create", parent)
        shutil.copytree(CHART, parent / "charts/raudal")
        names = "kafka", "events"
        for file, addition in {
            "Chart.yaml": {"dependencies": [{"name": "raudal", "version": "*", "alias": name} for name in names]},
            "values.yaml": {name: EVERYTHING | {"fullnameOverride": name, "openShift": True} for name in names},
        }.items():
            (parent / file).write_text(json.dumps(yaml.safe_load((parent / file).read_text()) | addition))
        text = template("{}", "shop", parent)
        documents = [document for document in yaml.load_all(text, yaml.CSafeLoader) if document]
        manifests = {f"{document['kind']}/{document['metadata']['name']}": document for document in documents}
        self.assertEqual(len(manifests), len(documents))
        self.assertNotRegex(text, "runAsUser:|fsGroup:")
        for name, manifest in render(EVERYTHING | {"openShift": True}).items():
            if not re.match("Job/|Role/.*-change|.*-name$", name):
                self.assertEqual(manifests[name], manifest)

    def test_the_values_of_chart_0_3_0_suffice(self):
        # With --reuse-values, Helm does not add the defaults of newer values.
        absent = {"fullnameOverride": None, "openShift": None}
        absent |= {"tls": {"migration": None}, "auth": {"otherNodeSecret": None, "oidcSecret": None}}
        self.assertEqual(render(absent), render({}))

    def test_rules_and_dashboards_are_those_of_deploy_monitoring(self):
        manifests, source = render(EVERYTHING), ROOT / "deploy/monitoring"
        self.assertEqual(manifests["PrometheusRule/kafka"]["spec"], yaml.safe_load((source / "rules.yml").read_text()))
        self.assertEqual(
            {name: json.loads(text) for name, text in manifests["ConfigMap/kafka-dashboards"]["data"].items()},
            {f"raudal-{path.name}": json.loads(path.read_text()) for path in source.glob("dashboards/*")},
        )

    def test_the_pod_monitor_relabels_like_deploy_monitoring(self):
        (job,) = yaml.safe_load((ROOT / "deploy/monitoring/prometheus.yml").read_text())["scrape_configs"]
        (rule,) = job["metric_relabel_configs"]
        rule = {key.replace("_l", "L"): value for key, value in rule.items()}
        for values, rules in ({}, None), ({"singleInstance": True}, [rule, rule | {"targetLabel": "pod"}]):
            monitor = render({"monitoring": {"podMonitor": {"enabled": True} | values}})["PodMonitor/kafka"]
            (scrape,) = monitor["spec"]["podMetricsEndpoints"]
            self.assertEqual(scrape.get("metricRelabelings"), rules)
