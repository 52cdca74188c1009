# Runs `coracle simulate` with 100 million seeds, spread over the machines of a Kubernetes cluster:
# about 6,500 hours on one core. Set `image` and `parallelism`, and FIRST_SEED if you want, and
# start it with `kubectl create -f`. This prints the seeds that have failed, as commands that repeat
# them:
#
#   kubectl get pods --selector app.kubernetes.io/name=coracle-seeds --output \
#     jsonpath='{range .items[*]}{.status.containerStatuses[0].state.terminated.message}{end}' |
#     grep '#'
#
# Kubernetes deletes old pods when there are many, but the job remembers their numbers:
#
#   kubectl get jobs --selector app.kubernetes.io/name=coracle-seeds --output \
#     custom-columns=JOB:.metadata.name,FAILED:.status.failedIndexes
#
# A seed always has the same result, so you can run those of pod 7 again: `coracle simulate --seed
# 70001 --seeds 10000`.
apiVersion: batch/v1
kind: Job
metadata:
  generateName: coracle-seeds-
  labels: {app.kubernetes.io/name: coracle-seeds}
spec:
  # Pod i runs SEEDS seeds, beginning with FIRST_SEED + i * SEEDS.
  completionMode: Indexed
  completions: 10000
  parallelism: 100
  # A seed that fails once always fails, so its pod is not repeated. One that lost its machine is,
  # and one that was ended for another reason, such as too little memory, up to three times.
  backoffLimitPerIndex: 3
  maxFailedIndexes: 100  # then a bug is in most seeds, and more of them would not help
  podFailurePolicy:
    rules:
      - action: FailIndex
        onExitCodes: {containerName: simulate, operator: In, values: [1]}
      - action: FailJob  # wrong arguments
        onExitCodes:
          containerName: simulate
          operator: In
          values: [104, 105, 106, 107, 108, 109, 126, 127]
      - action: Ignore
        onPodConditions:
          - {type: DisruptionTarget, status: "True"}
  template:
    metadata:
      labels: {app.kubernetes.io/name: coracle-seeds}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7101
        runAsGroup: 7101
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: simulate
          image: coracle:latest
          # Kubernetes sets JOB_COMPLETION_INDEX.
          command:
            - sh
            - -c
            - >-
              exec coracle simulate --seed $((FIRST_SEED + JOB_COMPLETION_INDEX * SEEDS))
              --seeds $SEEDS --jobs 1 $OPTIONS
          env:
            - {name: FIRST_SEED, value: "1"}
            - {name: SEEDS, value: "10000"}
            - {name: OPTIONS, value: ""}  # for example: --nodes 5 --time 2m
          # The end of the output, with the seeds that failed, is kept in the pod's status.
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: {cpu: "1", memory: 256Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}  # for the databases of simulated servers
      volumes:
        - {name: tmp, emptyDir: {}}
