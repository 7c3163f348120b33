import type en from '../en/schemas.ts';

const es: typeof en = {
  title: 'Esquemas',
  all: 'Todos los subjects',
  search: 'Buscar subjects',
  type: 'Tipo',
  version: 'Versión',
  against: 'Comparar con la versión',
  compatibility: 'Compatibilidad',
  noMatch: 'Ningún subject coincide',
  none: 'Todavía no hay esquemas',
  noneHint:
    'Un serializador registra su esquema al producir por primera vez. También puedes registrar uno a mano:',
  off: 'El schema registry no está activado en este broker',
  offHint: 'Para activarlo, añade esta línea a server.properties:',
  register: 'Registrar esquema',
  newVersion: 'Nueva versión',
  registerAction: 'Registrar',
  registered: version => `Se ha registrado el esquema como versión ${version}`,
  subjectHint: 'Para los registros de un topic, usa TOPIC-value o TOPIC-key.',
  schema: 'Esquema',
  addReference: 'Añadir referencia',
  removeReference: 'Quitar referencia',
  referenceName: 'Nombre de la referencia',
  referenceSubject: 'Subject referenciado',
  referenceVersion: 'Versión referenciada',
  latest: 'la última',
  check: 'Comprobar compatibilidad',
  checkFirst: 'Comprueba el esquema antes de registrarlo.',
  exists: version => `El subject ya tiene este esquema, como versión ${version}`,
  rejected: 'El subject rechazaría este esquema',
  first: 'El esquema es válido y será la primera versión del subject',
  compatible: level => `El esquema es compatible (${level})`,
  warnings: 'Los brokers no pueden validar los registros con algunos patrones de este esquema',
  differences: version => `Diferencias con la versión ${version}`,
  setCompatibility: 'Cambiar compatibilidad',
  defaultCompatibility: 'Compatibilidad por defecto',
  withoutLevel: 'Subjects sin nivel propio',
  save: 'Guardar',
  levels: {
    BACKWARD: 'Un esquema nuevo debe poder leer los registros escritos con la última versión.',
    BACKWARD_TRANSITIVE:
      'Un esquema nuevo debe poder leer los registros escritos con todas las versiones anteriores.',
    FORWARD: 'La última versión debe poder leer los registros escritos con un esquema nuevo.',
    FORWARD_TRANSITIVE:
      'Todas las versiones anteriores deben poder leer los registros escritos con un esquema nuevo.',
    FULL: 'Un esquema nuevo debe ser compatible hacia atrás y hacia delante con la última versión.',
    FULL_TRANSITIVE:
      'Un esquema nuevo debe ser compatible hacia atrás y hacia delante con todas las versiones anteriores.',
    NONE: 'Se acepta cualquier esquema válido, aunque los consumidores no puedan leer los registros.',
  },
  versions: 'Versiones',
  noVersions: 'ninguna',
  deleteVersion: version => `Borrar la versión ${version}`,
  deleteSubject: 'Borrar subject',
  deleteHint:
    'Es un borrado lógico (soft delete): los ID de esquema siguen siendo válidos, así que los registros existentes se pueden seguir leyendo. Las versiones borradas dejan de contar al comprobar la compatibilidad.',
  versionDeleted: version => `Se ha borrado la versión ${version}`,
  subjectDeleted: 'Se ha borrado el subject',
};

export default es;
