import type en from '../en/health.ts';

const es: typeof en = {
  reasons: {
    rackUnhealthy: {
      title: (_, _nodes, racks) =>
        racks.length > 1
          ? `Los racks ${racks.join(', ')} están fallando`
          : `El rack ${racks[0]} está fallando`,
      meaning: 'Todos los brokers del rack están caídos, relegados o sin responder.',
      remedy: 'Comprueba la red y las máquinas de ese rack o zona.',
    },
    brokerFenced: {
      title: (_, nodes) =>
        nodes.includes(',')
          ? `Los brokers ${nodes} están caídos (fenced)`
          : `El broker ${nodes} está caído (fenced)`,
      meaning: 'El controlador no recibe heartbeats de un broker caído y pasa su liderazgo a otras réplicas.',
      remedy: 'Vuelve a arrancar el broker. Sus réplicas se ponen al día automáticamente.',
    },
    brokerInMaintenance: {
      title: (_, nodes) =>
        nodes.includes(',')
          ? `Los brokers ${nodes} están en mantenimiento`
          : `El broker ${nodes} está en mantenimiento`,
      meaning: 'Un broker en mantenimiento sale de los ISR que pueden prescindir de él.',
      remedy: 'El mantenimiento termina automáticamente a la hora que indican los detalles.',
    },
    brokerDemoted: {
      title: (_, nodes) =>
        nodes.includes(',')
          ? `Los brokers ${nodes} están relegados (demoted)`
          : `El broker ${nodes} está relegado (demoted)`,
      meaning:
        'Un broker relegado tiene un fallo, así que otras réplicas lideran sus particiones. Sigue en los ISR mientras se mantenga al día.',
      remedy: 'Corrige la causa que indican los detalles. El broker se reincorpora automáticamente.',
    },
    linksStalling: {
      title: (_, nodes, racks) => {
        if (racks.length > 1) return `Las conexiones entre los racks ${racks.join(' y ')} se atascan`;
        if (racks.length > 0) return `Las conexiones del rack ${racks[0]} se atascan`;
        return nodes.includes(',')
          ? `Las conexiones entre los brokers ${nodes} se atascan`
          : `Las conexiones del broker ${nodes} se atascan`;
      },
      meaning: 'La replicación se ha detenido en los últimos 30 segundos, lo que retrasa las escrituras.',
      remedy: 'Comprueba la pérdida de paquetes, el firewall, la MTU, la carga y advertised.listeners.',
    },
    interBrokerAddressShared: {
      title: (_, nodes) => `Los brokers ${nodes} tienen la misma dirección entre brokers`,
      meaning: 'Los demás brokers solo pueden replicar en uno de ellos.',
      remedy: 'Asigna a cada broker su propia dirección en advertised.listeners.',
    },
    shareGroupBlocked: {
      title: count =>
        count === '1' ? 'Un share group está bloqueado' : 'Hay varios share groups bloqueados',
      meaning:
        'No se puede escribir en la DLQ. Los registros esperan, y la entrega se detiene cuando alcanzan el límite de registros en curso.',
      remedy: 'Crea o repara el topic de la DLQ, o corrige errors.deadletterqueue.topic.name en el grupo.',
    },
    diskSlow: {
      title: (_, nodes) => `El disco del broker ${nodes} es lento`,
      meaning: 'Una escritura sincronizada tarda un segundo o más.',
      remedy: 'Comprueba los límites del disco y el log del kernel.',
    },
    syncLagging: {
      title: (_, nodes) => `El disco del broker ${nodes} sincroniza con retraso`,
      meaning:
        'No puede sincronizar todos los logs cada segundo, así que un corte de luz en todas las réplicas perdería más registros.',
      remedy: 'Aumenta las IOPS o el rendimiento del disco, o escribe en menos particiones.',
    },
    clockUnconfirmed: {
      title: (_, nodes) => `El reloj del broker ${nodes} no está confirmado`,
      meaning:
        'Ningún otro nodo coincide con este reloj, así que el broker no borra datos antiguos ni compacta.',
      remedy: 'Comprueba NTP en todos los nodos.',
    },
    brokerUnreachable: {
      title: (_, nodes) =>
        nodes.includes(',') ? `Los brokers ${nodes} no responden` : `El broker ${nodes} no responde`,
      meaning:
        'El broker sigue activo para el controlador, pero no responde al broker que sirve esta página.',
      remedy: 'Comprueba que está en marcha, y revisa su log y la red entre los brokers.',
    },
    voterLagging: {
      title: (_, nodes) =>
        nodes.includes(',')
          ? `Los controladores ${nodes} están retrasados o caídos`
          : `El controlador ${nodes} está retrasado o caído`,
      meaning: 'El quórum funciona con los demás votantes, pero tolera menos fallos.',
      remedy: 'Vuelve a arrancar el controlador. Se pone al día automáticamente.',
    },
    quorumLeaderless: {
      title: () => 'No hay controlador activo',
      meaning:
        'El quórum necesita la mayoría de sus votantes. Sin ella no se pueden elegir líderes de partición ni cambiar los metadatos.',
      remedy: 'Arranca controladores hasta que haya mayoría.',
    },
    quorumUnreachable: {
      title: () => 'El quórum de controladores no responde',
      meaning: 'Las particiones conservan sus líderes, pero no se puede sustituir a un líder que falle.',
      remedy: 'Arranca controladores hasta que haya mayoría.',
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
      title: count =>
        count === '1' ? '1 partición sin líder (offline)' : `${count} particiones sin líder (offline)`,
      meaning:
        'No hay ninguna réplica disponible con todos los registros confirmados, así que no se puede producir ni consumir.',
      remedy:
        'Vuelve a arrancar un broker que tenga una de las réplicas. La lista de particiones indica cuáles son.',
    },
    partitionOfflineWithoutQuorum: {
      title: count =>
        count === '1' ? '1 partición sin líder (offline)' : `${count} particiones sin líder (offline)`,
      meaning: 'El líder está caído, y sin un controlador activo no se puede elegir otra réplica.',
      remedy: 'Restablece primero el quórum.',
    },
    partitionUnderMinIsr: {
      title: count =>
        count === '1'
          ? '1 partición por debajo del ISR mínimo'
          : `${count} particiones por debajo del ISR mínimo`,
      meaning:
        'Hay menos réplicas sincronizadas (ISR) que min.insync.replicas. Se rechazan las escrituras con acks=all, para no confirmar registros que puedan perderse.',
      remedy: 'Vuelve a arrancar los brokers caídos.',
    },
    partitionUnderReplicated: {
      title: count => (count === '1' ? '1 partición subreplicada' : `${count} particiones subreplicadas`),
      meaning:
        'Al menos una réplica no está entre las réplicas sincronizadas (ISR). Esto por sí solo no impide producir ni consumir, y la réplica se pone al día cuando vuelve su broker.',
      remedy: 'Vuelve a arrancar el broker si está caído.',
    },
    diskFull: {
      title: () => 'Un disco está lleno',
      meaning: 'El broker rechaza los registros nuevos de las particiones de ese disco.',
      remedy: 'Borra topics, reduce retention.ms o amplía el disco.',
    },
    bucketFailing: {
      title: () => 'El almacenamiento por niveles (tiered storage) está fallando',
      meaning:
        'Los segmentos siguen en disco hasta que se suben, y puede que no se puedan leer los registros antiguos. Los detalles estiman cuándo se llenará un disco.',
      remedy: 'Ejecuta «kcli remote check» para ver qué petición falla o qué permiso falta.',
    },
    bucketReplicationFailing: {
      title: () => 'La replicación a través del bucket está fallando',
      meaning:
        'Los líderes envían los registros directamente. Ningún registro corre peligro, pero el tráfico entre zonas cuesta dinero.',
      remedy: 'Ejecuta «kcli remote check» para ver qué petición falla o qué permiso falta.',
    },
    bucketsDiffer: {
      title: () => 'Aviso: los brokers tienen buckets distintos',
      meaning: 'Un broker no puede leer los registros que se subieron a otro bucket.',
      remedy: 'Configura el mismo raudal.remote.url en todos los nodos.',
    },
    cleanupSuspended: {
      title: () => 'Aviso: la retención y la compactación están suspendidas',
      meaning: 'La configuración de los topics restaurados puede ser antigua, así que no dejan de crecer.',
      remedy: 'Revísala, y después elimina raudal.restore.cleanup.suspended de los brokers.',
    },
    topicsUnknown: {
      title: () => 'Aviso: hay brokers con logs de topics desconocidos',
      meaning: 'Estos topics faltan en los metadatos, como tras restaurar una copia de seguridad anterior.',
      remedy: 'Restaura una copia más reciente, o exporta los registros y elimina los directorios -stray.',
    },
    tlsFileOutdated: {
      title: () => 'Aviso: hay que renovar un archivo de TLS',
      meaning:
        'Un certificado caduca pronto, o una lista de revocación (CRL) ha caducado o no se puede cargar.',
      remedy: 'Sustituye el archivo. El broker lo recarga sin reiniciarse.',
    },
    partitionRepairing: {
      title: () => 'Se están reparando logs desde el bucket',
      meaning:
        'A un líder le faltan registros que están en el bucket. No se puede producir ni consumir hasta que termine la reparación.',
      remedy: 'Si se prolonga, «kcli remote status» muestra los topics y sus errores.',
    },
    logDirOffline: {
      title: () => 'Un directorio de logs está fuera de servicio',
      meaning: 'Sus réplicas no están disponibles, y el liderazgo pasa a réplicas de otros brokers.',
      remedy:
        'Cambia el disco y reinicia el broker, que volverá a replicar las particiones desde sus líderes.',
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
        'Exporta los registros que necesites con «kcli debug dump-log --events». Después, borra el directorio «-stray» o acepta la pérdida con «kcli partition elect-unclean».',
    },
    discardedRecordsUnchecked: {
      title: () => 'No se han podido comprobar unos registros descartados',
      meaning: 'Un broker ha apartado registros y no se sabe si el líder los tiene.',
      remedy: 'Si persiste, comprueba que los líderes responden y ejecuta «kcli cluster health».',
    },
    reportUnavailable: {
      title: () => 'No se ha podido comprobar un broker',
      meaning: 'Falta uno de sus informes, así que puede tener fallos que no aparecen aquí.',
      remedy: 'Los detalles indican el informe y la causa.',
    },
    replicaOffline: {
      title: () => 'Un broker no puede usar algunos logs',
      meaning:
        'No se pueden abrir o escribir. Una partición sin otra réplica sincronizada no está disponible.',
      remedy:
        'Elimina la causa que el broker ha registrado y reinícialo si las réplicas siguen fuera de línea.',
    },
    recordsMissing: {
      title: () => 'Hay archivos de log perdidos o dañados',
      meaning: 'Una réplica ha perdido registros que tenía guardados.',
      remedy:
        'Arranca todas las réplicas para que el broker repare su log. Si ninguna tiene los registros, «kcli partition elect-unclean» acepta la pérdida; tras una actualización, ejecuta antes «kcli cluster upgrade».',
    },
  },
  other: 'Otro problema',
  details: 'Detalles',
};

export default es;
