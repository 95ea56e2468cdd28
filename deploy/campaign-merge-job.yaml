# Merges the reports that campaign-job.yaml writes to its volume. Follow the instructions in that file.
apiVersion: batch/v1
kind: Job
metadata:
  name: keelson-campaign-merge
spec:
  backoffLimit: 0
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
        - name: merge
          image: keelson:0.9.0
          args: [merge, /reports/shards, --report=/reports/campaign.json]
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
