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
  theme: 'Tema',
  themes: { system: 'Del sistema', light: 'Claro', dark: 'Oscuro' },
  logOut: 'Cerrar sesión',
  loading: 'Cargando…',
  unknown: 'desconocido',
  close: 'Cerrar',
  cancel: 'Cancelar',
  retry: 'Reintentar',
  copy: 'Copiar',
  copied: 'Copiado',
  sortBy: column => `Ordenar por ${column}`,
  before: 'Actual',
  after: 'Nuevo',
  typeToConfirm: name => `Escribe «${name}» para confirmar`,
  position: {
    offset: { label: 'Offset', example: '120' },
    shift: { label: 'Número de registros', example: '-10' },
    time: { label: 'Fecha y hora', example: '2h, 10:30, 2026-12-01' },
  },
  noPage: 'Página no encontrada',
  noPageHint: 'Revisa la URL o elige una página en el menú.',
  unreachable: (nodes, count) =>
    count === 1
      ? `No se puede contactar con el broker ${nodes}`
      : `No se puede contactar con los brokers ${nodes}`,
  unreachableHint: 'En esta página faltan los datos de los brokers inaccesibles. Lo demás está al día.',
  forbidden: 'Este usuario no está autorizado',
  forbiddenHint:
    'Las ACL del clúster no permiten esta operación. Un administrador puede conceder el acceso con «kcli acl create».',
  noAnswer: 'Este broker no responde',
  gone: node => `El broker ${node} no responde`,
  noAnswerHint:
    'La página muestra los últimos datos recibidos y sigue reintentando. Puede que el clúster siga disponible, y todos los brokers sirven esta consola.',
  elsewhere: node => `Abrir en el broker ${node}`,
  failed: 'La petición ha fallado',
  notFound: 'No encontrado',
  healthy: 'Sano',
  partly: 'Vista parcial',
  unhealthy: 'Requiere atención',
  broken: 'Particiones sin líder',
  replica: {
    leader: 'líder',
    inSync: 'sincronizada (ISR)',
    behind: 'no sincronizada',
    gone: 'caída',
  },
  replicas: parts => `Réplicas: ${parts}`,
  broker: id => `Broker ${id}`,
};

export default es;
