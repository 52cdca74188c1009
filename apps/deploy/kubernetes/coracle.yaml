# A cluster of three servers. docs/operate/deploy.md, "Kubernetes", says what to prepare, and how to
# upgrade, grow and repair it. To delete it with all its data:
#   kubectl delete -f apps/deploy/kubernetes/coracle.yaml
#   kubectl delete pvc --selector app.kubernetes.io/name=coracle

# The names of the pods, such as coracle-0.coracle. A new cluster answers no client before its
# servers have found each other, so pods need names before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: coracle
  labels: {app.kubernetes.io/name: coracle}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: coracle}
  ports:
    - {name: rpc, port: 7101}
    - {name: http, port: 7180}
---
# One name for clients. It leads to any server that is ready.
apiVersion: v1
kind: Service
metadata:
  name: coracle-client
  labels: {app.kubernetes.io/name: coracle}
spec:
  selector: {app.kubernetes.io/name: coracle}
  ports:
    - {name: rpc, port: 7101}
---
# Lets maintenance of the machines stop only one server at a time. A cluster of one is down meanwhile.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: coracle
  labels: {app.kubernetes.io/name: coracle}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: coracle}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: coracle
  labels: {app.kubernetes.io/name: coracle}
spec:
  serviceName: coracle
  # A new cluster with 1 waits for: kubectl exec coracle-0 -- touch /data/alone
  replicas: 3
  selector:
    matchLabels: {app.kubernetes.io/name: coracle}
  # All pods start at once: none is ready before most of them run. Upgrades still replace one pod at
  # a time, and wait until it is ready. They do not wait for other pods that are down: see preStop.
  podManagementPolicy: Parallel
  template:
    metadata:
      labels: {app.kubernetes.io/name: coracle}
    spec:
      # Time for preStop. Then a leader hands over within two seconds, and answers its last requests.
      terminationGracePeriodSeconds: 600
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7101
        runAsGroup: 7101
        fsGroup: 7101
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # Spreads the servers over the machines, and over the zones if possible, so that the loss of
      # one does not stop the cluster.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app.kubernetes.io/name: coracle}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: coracle}
      containers:
        - name: coracle
          image: coracle:latest
          command: [start-server]
          args: [--listen, "0.0.0.0:7101", --http, "0.0.0.0:7180"]
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - {name: ADDRESS, value: "$(POD).coracle:7101"}
            - {name: VOLUME, value: /data}
            # The servers of the first start; they stay. To grow the cluster, raise `replicas`. To
            # shrink it, first run the command `remove` for the highest ids.
            - name: CORACLE_SERVERS
              value: coracle-0.coracle:7101,coracle-1.coracle:7101,coracle-2.coracle:7101
            - {name: CORACLE_TLS, value: /tls}
            # For preStop. It leaves a minute of terminationGracePeriodSeconds for the stop itself.
            - {name: WAIT_SECONDS, value: "540"}
          ports:
            - {name: rpc, containerPort: 7101}
            - {name: http, containerPort: 7180}
          # While another pod is down, the cluster needs this one.
          lifecycle:
            preStop: {exec: {command: [await-others]}}
          # /healthz answers while the process works, whatever the cluster does: a restart would not
          # bring back a leader. A pod that is paused for a restore has no server for up to a day.
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 43200
            terminationGracePeriodSeconds: 10
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 10  # a server that hangs cannot act on SIGTERM
          # /readyz answers once the server has caught up. Upgrades wait for that.
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 2
          # No limit of the CPU: a server that has to pause loses its leadership.
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            limits: {memory: 2Gi}
          # The reason for exit status 78 is then in `kubectl describe pod`.
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tls, mountPath: /tls, readOnly: true}
            # A database such as SQLite needs temporary files for large statements.
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: tmp, emptyDir: {}}
        - name: tls
          secret: {secretName: coracle-tls, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
