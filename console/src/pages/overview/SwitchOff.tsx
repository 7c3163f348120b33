import { usePlanned } from '../../api/query.ts';
import type { Broker, WhatIfResponse } from '../../api/types.ts';
import { Button, Check } from '../../components/controls.tsx';
import { Note } from '../../components/notes.tsx';
import { useTexts } from '../../lib/language.tsx';
import { useUrlState } from '../../lib/url.ts';
import en from '../../messages/en/forecast.ts';
import es from '../../messages/es/forecast.ts';

export type Simulation = ReturnType<typeof useSimulation>;

/** The simulated failure in the URL, such as `?off=broker:2,rack:b&permanent=true`, and its forecast. */
export function useSimulation() {
  const [lose, setLose] = useUrlState('off');
  const [permanent, setPermanent] = useUrlState('permanent');
  const targets = lose.split(',').filter(Boolean);
  const isActive = targets.length > 0;
  const forecast = usePlanned<WhatIfResponse>('/whatif', { params: { lose, permanent }, enabled: isActive });
  const brokers = forecast.data?.scenarios[0]?.brokers ?? [];
  return {
    isActive,
    targets,
    setTargets: (next: string[]) => {
      setLose(next.join(','));
      if (next.length === 0) setPermanent('');
    },
    isPermanent: permanent === 'true',
    setPermanent: (next: boolean) => setPermanent(next ? 'true' : ''),
    forecast,
    /** The brokers that are down in the forecast. */
    down: brokers.filter(broker => broker.isDown).map(broker => broker.id),
  };
}

/** Selects the brokers and racks whose failure the partition map simulates. */
export function SwitchOff({ brokers, simulation }: { brokers: Broker[]; simulation: Simulation }) {
  const t = useTexts({ en, es });
  const { targets, setTargets } = simulation;
  const racks = [...new Set(brokers.flatMap(broker => broker.rack ?? []))].sort();
  const choices = [
    ...brokers.map(({ id }) => ({ target: `broker:${id}`, name: `Broker ${id}` })),
    ...racks.map(rack => ({ target: `rack:${rack}`, name: `Rack ${rack}` })),
  ];
  const toggle = (target: string) =>
    setTargets(targets.includes(target) ? targets.filter(other => other !== target) : [...targets, target]);
  return (
    <div className="section switch-off">
      <fieldset className="bar">
        <legend className="soft small">{t.switchOff}</legend>
        {choices.map(({ target, name }) => (
          <Button key={target} isPressed={targets.includes(target)} onClick={() => toggle(target)}>
            {name}
          </Button>
        ))}
      </fieldset>
      {simulation.isActive && (
        <Note tone="info" title={t.simulated}>
          <p>{t.simulatedHint}</p>
          <div className="bar">
            <Button onClick={() => setTargets([])}>{t.end}</Button>
            <Check label={t.permanent} value={simulation.isPermanent} onChange={simulation.setPermanent} />
          </div>
        </Note>
      )}
    </div>
  );
}
