import type en from '../en/health.ts';

const partitions = (count: string) => (count === '1' ? '1 partición' : `${count} particiones`);

const es: typeof en = {
  reasons: {
    brokerFenced: {
      title: (_, nodes) => `Caído: broker ${nodes}`,
      meaning: 'El controlador no sabe nada de él y ha dado otros líderes a sus particiones.',
      remedy: 'Vuelve a arrancarlo. Copia por sí solo lo que se perdió.',
    },
    brokerUnreachable: {
      title: (_, nodes) => `No responde: broker ${nodes || '?'}`,
      meaning: 'El clúster cuenta con él, pero desde aquí no se le puede preguntar.',
      remedy: 'Mira su log y la red entre los brokers.',
    },
    voterLagging: {
      title: (_, nodes) => `Falta en el quórum: controlador ${nodes}`,
      meaning: 'Los demás controladores deciden sin él. Puede fallar uno menos.',
      remedy: 'Vuelve a arrancarlo. Se pone al día por sí solo.',
    },
    quorumLeaderless: {
      title: () => 'Ningún controlador lidera',
      meaning:
        'Tiene que estar viva más de la mitad de los controladores. Hasta entonces no se elige ningún líder ni se puede crear nada.',
      remedy: 'Arranca controladores hasta que haya más de la mitad.',
    },
    quorumUnreachable: {
      title: () => 'Los controladores no responden',
      meaning: 'Los brokers siguen con los líderes que tienen, pero ninguno puede ser sustituido.',
      remedy: 'Arranca controladores hasta que haya más de la mitad.',
    },
    votersNoMajority: {
      title: () => 'El quórum no incluye a la mayoría de los votantes configurados',
      meaning:
        'controller.quorum.voters solo determina los votantes al crear el clúster. Editarlo no une nodos que ya han funcionado por separado.',
      remedy:
        'Si cambiaste los votantes a propósito, actualiza controller.quorum.voters. Durante una restauración, espera a los demás controladores. Si los nodos funcionaron como clústeres separados, conserva uno: arráncalo primero, arranca los demás nodos con log.dirs nuevos y vacíos, y ejecuta «kcli quorum add-voter» para cada uno.',
    },
    votersDiffer: {
      title: () => 'Aviso: los votantes configurados no coinciden con el quórum',
      meaning:
        'Es normal después de añadir o quitar un votante. El clúster usa los votantes que el quórum tiene guardados.',
      remedy:
        'Actualiza la configuración de todos los nodos, o cambia el quórum con «kcli quorum add-voter» y «remove-voter». Un nodo que ha funcionado solo únicamente puede unirse a otro clúster con log.dirs nuevos y vacíos.',
    },
    partitionOffline: {
      title: count => `Sin líder: ${partitions(count)}`,
      meaning: 'No queda viva ninguna réplica que lo tenga todo. Ahí no se puede leer ni escribir.',
      remedy: 'Vuelve a arrancar uno de sus brokers. La lista de particiones dice cuál.',
    },
    partitionUnderMinIsr: {
      title: count => `Muy pocas copias: ${partitions(count)}`,
      meaning:
        'Hay menos copias sincronizadas de las que pide min.insync.replicas. Se rechaza a los productores con acks=all, para no confirmar nada que pueda perderse.',
      remedy: 'Vuelve a arrancar los brokers que faltan.',
    },
    partitionUnderReplicated: {
      title: count => `Una copia menos: ${partitions(count)}`,
      meaning:
        'Se puede leer y escribir en ellas. La copia que falta se completa en cuanto vuelva su broker.',
      remedy: 'Solo hace falta que vuelva el broker.',
    },
    diskFull: {
      title: () => 'Un disco está lleno',
      meaning: 'El broker no acepta más registros para las particiones que guarda en él.',
      remedy: 'Haz sitio: borra topics, reduce retention.ms o pon un disco más grande.',
    },
    logDirOffline: {
      title: () => 'Un disco no funciona',
      meaning: 'Otros brokers lideran sus particiones.',
      remedy: 'Cambia el disco y vuelve a arrancar el broker. Lo copia todo de nuevo.',
    },
    recoveryBlocked: {
      title: () => 'Hay particiones que no se pueden recuperar automáticamente',
      meaning:
        'Tras una restauración o un corte de luz, no consta que ninguna réplica tenga todos los registros confirmados.',
      remedy:
        'Arranca todos los brokers. Si no basta, kcli partition elect-unclean elige un líder y puede perder registros.',
    },
    recordsDiscarded: {
      title: () => 'Un broker ha descartado registros',
      meaning: 'Ha truncado o apartado registros que el líder no tiene.',
      remedy:
        'Exporta lo que necesites con kcli debug dump-log --events y borra la carpeta discarded de sus directorios de log.',
    },
    recordsMissing: {
      title: () => 'Faltan archivos de un log',
      meaning: 'A una réplica le faltan registros que ya tuvo.',
      remedy: 'Mira abajo cuáles son. Puede que otras réplicas aún los tengan.',
    },
  },
  other: 'Otra cosa',
  details: 'En detalle',
};

export default es;
