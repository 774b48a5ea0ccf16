# Written by `npm run gen` from node/jobs/alerts/rules.ts: change it there. The node needs --metrics.
groups:
  - name: swarm
    rules:
      - alert: SwarmAlone
        expr: swarm_alert{rule="alone"} == 1
        labels:
          severity: warning
        annotations:
          summary: No peer is responding on {{ $labels.instance }}
      - alert: SwarmNoRelay
        expr: swarm_alert{rule="no-relay"} == 1
        labels:
          severity: warning
        annotations:
          summary: The node has lost its relays, and others cannot reach it on {{ $labels.instance }}
      - alert: SwarmGpuHot
        expr: swarm_alert{rule="gpu-hot"} == 1
        labels:
          severity: warning
        annotations:
          summary: A GPU is too hot on {{ $labels.instance }}
      - alert: SwarmGpuFailing
        expr: swarm_alert{rule="gpu-failing"} == 1
        labels:
          severity: warning
        annotations:
          summary: A GPU is not offered, because it failed its self-test or its power limit cannot be set on {{ $labels.instance }}
      - alert: SwarmDiskLow
        expr: swarm_alert{rule="disk-low"} == 1
        labels:
          severity: warning
        annotations:
          summary: The disk is nearly full on {{ $labels.instance }}
      - alert: SwarmMemoryLow
        expr: swarm_alert{rule="memory-low"} == 1
        labels:
          severity: warning
        annotations:
          summary: The memory of the machine is nearly full on {{ $labels.instance }}
      - alert: SwarmTrafficHigh
        expr: swarm_alert{rule="traffic-high"} == 1
        labels:
          severity: warning
        annotations:
          summary: The monthly traffic limit is nearly used up on {{ $labels.instance }}
      - alert: SwarmProviderFails
        expr: swarm_alert{rule="provider-fails"} == 1
        labels:
          severity: warning
        annotations:
          summary: Several of your jobs failed on one provider on {{ $labels.instance }}
      - alert: SwarmFailsHere
        expr: swarm_alert{rule="fails-here"} == 1
        labels:
          severity: warning
        annotations:
          summary: Several jobs from other nodes failed on this machine on {{ $labels.instance }}
      - alert: SwarmPoolFails
        expr: swarm_alert{rule="pool-fails"} == 1
        labels:
          severity: warning
        annotations:
          summary: A pool cannot start providers on {{ $labels.instance }}
      - alert: SwarmJobWaits
        expr: swarm_alert{rule="job-waits"} == 1
        labels:
          severity: warning
        annotations:
          summary: One of your jobs is waiting for a provider on {{ $labels.instance }}
      - alert: SwarmGpusIdle
        expr: swarm_alert{rule="gpus-idle"} == 1
        labels:
          severity: warning
        annotations:
          summary: The GPUs of one of your jobs are idle on {{ $labels.instance }}
      - alert: SwarmClaimDue
        expr: swarm_alert{rule="claim-due"} == 1
        labels:
          severity: warning
        annotations:
          summary: Earnings will be lost unless they are claimed on {{ $labels.instance }}
      - alert: SwarmChainUnreadable
        expr: swarm_alert{rule="chain-unreadable"} == 1
        labels:
          severity: warning
        annotations:
          summary: The node refuses jobs that pay through a channel, because it cannot read the chain on {{ $labels.instance }}
      - alert: SwarmWalletFails
        expr: swarm_alert{rule="wallet-fails"} == 1
        labels:
          severity: warning
        annotations:
          summary: The wallet is damaged, or cannot use its chain on {{ $labels.instance }}
      - alert: SwarmGasLow
        expr: swarm_alert{rule="gas-low"} == 1
        labels:
          severity: warning
        annotations:
          summary: The wallet has too little ETH for fees on {{ $labels.instance }}
      - alert: SwarmNobodyComes
        expr: swarm_alert{rule="nobody-comes"} == 1
        labels:
          severity: info
        annotations:
          summary: The machine is offered but unused on {{ $labels.instance }}
      - alert: SwarmNewerVersion
        expr: swarm_alert{rule="newer-version"} == 1
        labels:
          severity: info
        annotations:
          summary: A newer version is installed but not running yet on {{ $labels.instance }}
