import type en from '../en/shared.ts';

const es: typeof en = {
  overview: 'Resumen',
  brokers: 'Brokers',
  quorum: 'Quórum',
  charts: 'Gráficos',
  timeline: 'Cronología',
  topics: 'Topics',
  groups: 'Grupos',
  schemas: 'Esquemas',
  cluster: 'Clúster',
  clusterId: 'ID del clúster',
  bootstrap: 'Servidor bootstrap',
  data: 'Datos',
  menu: 'Menú',
  skip: 'Ir al contenido',
  language: 'Idioma',
  theme: 'Colores',
  themes: { system: 'Como el sistema', light: 'Claro', dark: 'Oscuro' },
  logOut: 'Cerrar sesión',
  loading: 'Cargando…',
  unknown: 'no se sabe',
  close: 'Cerrar',
  cancel: 'Cancelar',
  retry: 'Reintentar',
  copy: 'Copiar',
  copied: 'Copiado',
  sortBy: column => `Ordenar por ${column}`,
  before: 'Ahora',
  after: 'Después',
  typeToConfirm: name => `Escribe «${name}» para confirmar`,
  position: {
    offset: { label: 'Offset', example: '120' },
    shift: { label: 'Cuántos registros', example: '-10' },
    time: { label: 'Momento', example: '2h, 10:30, 2026-12-01' },
  },
  noPage: 'Esta página no existe',
  noPageHint: 'Puede que la dirección esté incompleta. El menú lleva a todas las páginas.',
  unreachable: (nodes, count) =>
    count === 1
      ? `No se puede contactar con el broker ${nodes}`
      : `No se puede contactar con los brokers ${nodes}`,
  unreachableHint: 'Aquí falta lo que solo ellos saben. Lo demás está al día.',
  forbidden: 'Este usuario no puede ver o hacer esto',
  forbiddenHint:
    'Lo deciden las listas de control de acceso (ACL) del clúster. Un administrador puede añadir una regla con «kcli acl create».',
  noAnswer: 'Este broker ya no responde',
  gone: node => `El broker ${node} ya no responde`,
  noAnswerHint:
    'La página muestra lo último que supo y lo sigue intentando. Es muy posible que el clúster siga vivo: cada broker tiene esta consola.',
  elsewhere: node => `Seguir en el broker ${node}`,
  failed: 'No ha funcionado',
  notFound: 'Eso no existe',
  healthy: 'Sano',
  partly: 'Vista parcial',
  unhealthy: 'Requiere atención',
  broken: 'Datos fuera de alcance',
  replica: {
    leader: 'líder',
    inSync: 'sincronizada',
    behind: 'no sincronizada',
    gone: 'caída',
  },
  replicas: parts => `Réplicas: ${parts}`,
  broker: id => `Broker ${id}`,
};

export default es;
