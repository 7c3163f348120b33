import type en from '../en/reassignments.ts';

const es: typeof en = {
  title: 'Reasignaciones',
  inProgress: 'Reasignaciones en curso',
  none: 'No hay reasignaciones en curso',
  noneHint:
    'Una reasignación mueve las réplicas de una partición a otros brokers o cambia su número. Para equilibrar todo el clúster, ejecuta:',
  topic: 'Topic',
  chooseTopic: 'Elige un topic',
  partition: 'Partición',
  partitions: 'Particiones',
  every: 'Todas',
  from: 'Réplicas originales',
  to: 'Réplicas de destino',
  progress: 'Copiado',
  copied: (copied, total) => `${copied} de ${total}`,
  waiting: 'Esperando a que se sincronicen las réplicas de destino',
  action: 'Acción',
  reassign: 'Reasignar particiones',
  factor: 'Factor de replicación',
  brokers: 'Brokers que pueden tener una réplica',
  broker: id => `Broker ${id}`,
  down: 'caído',
  noChange: 'Las réplicas ya coinciden. Cambia el factor de replicación o desmarca un broker.',
  copies: (count, size) =>
    `${count === 1 ? 'Se copia 1 réplica nueva' : `Se copian ${count} réplicas nuevas`}${size ? `, ${size} en total` : ''}. La consola no limita la velocidad; para limitarla, usa «kcli partition» con --throttle.`,
  fewer: 'El factor de replicación disminuye',
  fewerHint: 'Las réplicas retiradas se borran y las particiones toleran menos caídas de brokers.',
  start: 'Iniciar reasignación',
  started: 'Se ha iniciado la reasignación',
  cancel: 'Cancelar',
  cancelOf: name => `Cancelar ${name}`,
  cancelTitle: 'Cancelar reasignación',
  cancelHint: 'La partición conserva sus réplicas originales. Los datos copiados hasta ahora se borran.',
  wholeTopic: count => `Cancelar las ${count} reasignaciones de este topic`,
  cancelled: 'Se ha cancelado la reasignación',
};

export default es;
