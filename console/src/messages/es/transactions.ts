import type en from '../en/transactions.ts';

const es: typeof en = {
  title: 'Transacciones',
  search: 'Buscar por ID o topic',
  noMatch: 'Ninguna transacción coincide',
  open: 'Transacciones abiertas',
  noneOpen: 'No hay transacciones abiertas',
  noneOpenHint: 'Solo se muestran los ID transaccionales que este usuario puede describir.',
  inPartitions: 'Transacciones por partición',
  inPartitionsHint:
    'Los consumidores con isolation.level=read_committed no pueden leer más allá del offset inicial de una transacción abierta.',
  noneInPartitions: 'No se ha encontrado ninguna transacción abierta en las particiones',
  id: 'ID transaccional',
  state: 'Estado',
  openFor: 'Tiempo abierta',
  timeout: 'Timeout',
  producer: 'ID del productor',
  coordinator: 'Coordinador',
  partition: 'Partición',
  partitions: 'Particiones',
  more: count => `y ${count} más`,
  startOffset: 'Offset inicial',
  lastRecord: 'Último registro',
  action: 'Acción',
  statuses: { open: 'abierta', hanging: 'colgada', unclaimed: 'sin reclamar' },
  hanging: count => (count === 1 ? '1 transacción colgada' : `${count} transacciones colgadas`),
  hangingHint:
    'Ningún coordinador terminará una transacción colgada. Bloquea a los consumidores read_committed hasta que la abortes.',
  unclaimedHint:
    'Ningún coordinador informa a este usuario de una transacción sin reclamar, por lo que se desconoce si está colgada. Cuenta como colgada 15 minutos después de su último registro, si todos los coordinadores están activos y el usuario puede describir el clúster y todos los ID transaccionales.',
  unchecked: count =>
    count === 1 ? 'No se ha comprobado 1 partición' : `No se han comprobado ${count} particiones`,
  uncheckedHint: 'La comprobación requiere que la partición tenga líder y el permiso Read sobre el topic.',
  cut: (count, total) => `Se muestran ${count} de ${total} transacciones. Para verlas todas, usa «kcli txn».`,
  abort: 'Abortar',
  abortOf: name => `Abortar ${name}`,
  abortTitle: 'Abortar transacción',
  abortHint:
    'La transacción se aborta en todas sus particiones y los consumidores read_committed omiten sus registros. El productor queda excluido (fenced): su siguiente petición falla y la aplicación debe crear otro productor.',
  abortHangingTitle: 'Abortar transacción colgada',
  abortHangingHint:
    'Se escribe un marcador de aborto solo en esta partición. Los consumidores read_committed omiten los registros de la transacción y continúan.',
  aborted: 'abortada',
  producerOf: id => `Productor ${id}`,
  active: 'activo',
  fenced: 'excluido (fenced)',
  fromOffset: (partition, offset) => `${partition}, desde el offset ${offset}`,
  wasAborted: 'Se ha abortado la transacción',
};

export default es;
