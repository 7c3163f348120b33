export default {
  title: 'Connections',
  hint: 'Open client connections, busiest first, and the console’s own last. Rates are measured for two seconds, from the broker’s side.',
  search: 'Filter connections',
  clientId: 'Client ID',
  principal: 'Principal',
  software: 'Software',
  address: 'Address',
  listener: 'Listener',
  broker: 'Broker',
  opened: 'Opened',
  requests: 'Requests',
  bytesIn: 'In',
  bytesOut: 'Out',
  noMatch: 'No connection matches the filter',
  cut: (listed: number, total: number) =>
    `Only the ${listed} busiest of ${total} connections are listed and filtered.`,
};
