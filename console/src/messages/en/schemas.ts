export default {
  title: 'Schemas',
  all: 'All subjects',
  search: 'Search subjects',
  type: 'Type',
  version: 'Version',
  against: 'Compare with version',
  compatibility: 'Compatibility',
  noMatch: 'No subject matches',
  none: 'No schemas yet',
  noneHint:
    'A serializer registers its schema when it first produces a record. You can also register one manually:',
  off: 'The schema registry is not enabled on this broker',
  offHint: 'To enable it, add this line to server.properties:',
};
