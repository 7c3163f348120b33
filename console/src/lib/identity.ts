import type { Broker, Cluster } from '../api/types.ts';

/** What tells one cluster's console from another's. */
export interface ClusterIdentity {
  id: string;
  /** A value for `bootstrap.servers`; undefined while no broker is registered. */
  bootstrap: string | undefined;
}

/** The address that a broker advertises, with brackets around an IPv6 host. */
export const address = ({ host, port }: Pick<Broker, 'host' | 'port'>) =>
  host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;

/** The bootstrap address is that of the broker that serves the page, or else that of the first broker. */
export function identity(cluster: Pick<Cluster, 'clusterId' | 'brokers'>, nodeId: number): ClusterIdentity {
  const broker = cluster.brokers.find(({ id }) => id === nodeId) ?? cluster.brokers[0];
  return { id: cluster.clusterId, bootstrap: broker && address(broker) };
}

/** The title of the browser's window, with the most specific part first. */
export const windowTitle = (...parts: (string | null | undefined)[]) =>
  [...parts, 'Raudal'].filter(Boolean).join(' · ');
