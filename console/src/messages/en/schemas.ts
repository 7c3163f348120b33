export default {
  title: 'Schemas',
  all: 'All subjects',
  search: 'Search subjects',
  type: 'Type',
  version: 'Version',
  against: 'Compared with version',
  compatibility: 'Compatibility',
  noMatch: 'No subject matches',
  none: 'No schemas yet',
  noneHint: 'A serializer registers its schema when it first writes. Or by hand:',
  off: 'This broker has no schema registry',
  offHint: 'One line in server.properties switches it on:',
};
