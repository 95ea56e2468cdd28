# Runs a batch of `keelson simulate` seeds in four shards, as an Indexed Job. Needs Kubernetes 1.29. See docs/lab/simulator.md.
#
# 1. Set the image here and in campaign-merge-job.yaml (see docs/operate/install.md), and set the seed range.
#    To change the number of shards, change `completions`, `parallelism` and the N of --shard.
# 2. Make sure that user 65532 can write to the volume, because many NFS drivers ignore `fsGroup`.
# 3. Run the shards. If a shard finds a failing seed, the Job is marked as failed after all shards have finished.
#      kubectl apply -f deploy/campaign-job.yaml
#      kubectl get job keelson-campaign --watch      # until it is Complete or Failed
# 4. Merge the reports, even if the first Job failed. The merge logs the summary and writes campaign.json to the volume.
#      kubectl apply -f deploy/campaign-merge-job.yaml
#      kubectl get job keelson-campaign-merge --watch
#      kubectl logs job/keelson-campaign-merge
# 5. Delete both Jobs and the PersistentVolumeClaim before you start another batch.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: keelson-campaign
spec:
  # Shards on different nodes write to this volume concurrently.
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 1Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: keelson-campaign
spec:
  completionMode: Indexed
  completions: 4
  parallelism: 4
  # A killed pod is replaced, and the new one resumes its report. It starts only when the old one is gone, so a report has one writer.
  backoffLimitPerIndex: 6
  podReplacementPolicy: Failed
  podFailurePolicy:
    rules:
      # Evictions and preemptions don't count against the limit.
      - action: Ignore
        onPodConditions:
          - type: DisruptionTarget
            status: "True"
      # A seed failed or the volume is full (1), or the flags or the report were rejected (2).
      # A retry would end the same way. The other shards continue.
      - action: FailIndex
        onExitCodes:
          containerName: shard
          operator: In
          values: [1, 2]
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: shard
          image: keelson:0.9.0
          # Kubernetes itself expands $(JOB_COMPLETION_INDEX), which counts from 0.
          args:
            - simulate
            - --seeds=1..100000
            - --shard=$(JOB_COMPLETION_INDEX)/4
            - --shard-base=0
            - --report=/reports/shards/$(JOB_COMPLETION_INDEX).json
            - --resume
            - --jobs=2
          resources:
            requests:
              cpu: "2"
              memory: 2Gi
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: reports
              mountPath: /reports
      volumes:
        - name: reports
          persistentVolumeClaim:
            claimName: keelson-campaign
