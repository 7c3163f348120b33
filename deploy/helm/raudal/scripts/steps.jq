# Prints why pods with the $new values could not work with the existing cluster, or nothing. TLS and the node password
# change in steps, and only nodes in the same or in consecutive steps can connect to each other.
# The input is the list of pods, $set is the brokers' StatefulSet, and $state is the ConfigMap of the cluster.

def tls:
  if .["tls.migration"] | length > 0 then "tls.migration=\(.["tls.migration"])"
  else .["tls.enabled"] | values | "tls.enabled=\(.)" end;

def tls_problem($new):
  ["tls.enabled=false", "tls.migration=" + ("prepare", "switch", "complete")] as $steps
  | [tls] + [$new | tls] | . as $change
  | select(length == 2 and .[0] != .[1] and ($steps | index($change) // index($change | reverse) | not))
  | "has \(.[0]), which cannot change to \(.[1]). The steps are \($steps | join(", "));"
    + " see \"Enable TLS in a running cluster\"";

def secrets: [.["auth.nodeSecret", "auth.otherNodeSecret"] | select(length > 0)];

def password_problem($new):
  secrets as $from | ($new | secrets) as $to
  | select($from != [] and $to != $from and $to != ($from | reverse) and $to != $from[:1] and $to[:1] != $from)
  | "has \($from) as auth.nodeSecret and auth.otherNodeSecret, which cannot change to \($to)."
    + " Add the new Secret as the second, swap the two, and remove the second; see \"Rotate the node password\"";

def problem: (tls_problem($new[0]), password_problem($new[0])) + " in docs/kubernetes-values.md";

def annotation($name): .metadata.annotations[$name] | values | fromjson;

def is_in_steps: any(.["tls.migration", "auth.otherNodeSecret"]; length > 0);

[
  # The ConfigMap lags behind the StatefulSet if Helm has skipped post-change.sh.
  "the cluster " + (($set | annotation("raudal/fixed-values")) // $state.data // {} | problem),
  (.[] | values | .metadata.name as $pod | (annotation("raudal/staged-values") // null)
    | if . then "the previous rollout has not finished: pod \($pod) \(problem)"
      elif $new[0] | is_in_steps then
        "pod \($pod) is from an older chart. First upgrade without tls.migration and auth.otherNodeSecret"
      else empty end)
][0] // empty
