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
};

export default es;
