import type en from '../en/schemas.ts';

const es: typeof en = {
  title: 'Esquemas',
  all: 'Todos los subjects',
  search: 'Buscar subjects',
  type: 'Tipo',
  version: 'Versión',
  against: 'Comparada con la versión',
  compatibility: 'Compatibilidad',
  noMatch: 'Ningún subject coincide',
  none: 'Todavía no hay esquemas',
  noneHint: 'Un serializador registra su esquema la primera vez que escribe. O a mano:',
  off: 'Este broker no tiene registro de esquemas',
  offHint: 'Se activa con una línea en server.properties:',
};

export default es;
