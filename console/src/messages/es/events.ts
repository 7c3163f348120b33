import type en from '../en/events.ts';
import told from './told.ts';

const es: typeof en = {
  told,
  failovers: 'Failovers',
  noFailovers: 'No hay failovers en este periodo.',
  more: 'Mostrar anteriores',
  events: 'Sucesos',
  span: 'Periodo',
  spans: { 900: '15 minutos', 3600: '1 hora', 21600: '6 horas', 86400: '24 horas', 604800: '7 días' },
  subject: 'Recurso',
  subjects: {
    '': 'Todo',
    broker: 'Brokers',
    controller: 'Controladores',
    partition: 'Particiones',
    topic: 'Topics',
    group: 'Grupos',
    user: 'Usuarios',
    acl: 'ACL',
    subject: 'Esquemas',
    'transactional-id': 'ID transaccionales',
  },
  search: 'Buscar sucesos',
  moment: 'Sucesos cercanos',
  around: 'Alrededor de las',
  now: 'Volver a ahora',
  none: 'No hay sucesos',
  noneHint: 'No se han encontrado sucesos del clúster. Para ver alguno, detén un broker:',
  by: 'Solicitado por',
  seenBy: node => `notificado por el nodo ${node}`,
  severity: { info: 'información', warning: 'aviso', error: 'error' },
  details: 'Detalles',
  cut: 'No se muestran todos los sucesos. Elige un periodo más corto.',
};

export default es;
