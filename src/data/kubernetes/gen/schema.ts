// schema.ts: made by scripts/generate/kubernetes-schema.ts from the tags of
// k8s.io/api and k8s.io/apimachinery (Apache-2.0). Do not edit. ../schema.ts describes the format.

/** A line for each version of an API: its kinds, and the number of their message. */
export const kinds = `admission.k8s.io/v1 AdmissionReview=0
admission.k8s.io/v1beta1 AdmissionReview=0
admissionregistration.k8s.io/v1 ValidatingAdmissionPolicy=11 ValidatingAdmissionPolicyBinding=30 ValidatingWebhookConfiguration=33 MutatingWebhookConfiguration=37 MutatingAdmissionPolicy=39 MutatingAdmissionPolicyBinding=43
admissionregistration.k8s.io/v1alpha1 ValidatingAdmissionPolicy=11 ValidatingAdmissionPolicyBinding=30 MutatingAdmissionPolicy=39 MutatingAdmissionPolicyBinding=43
admissionregistration.k8s.io/v1beta1 ValidatingAdmissionPolicy=11 ValidatingAdmissionPolicyBinding=30 ValidatingWebhookConfiguration=45 MutatingWebhookConfiguration=47 MutatingAdmissionPolicy=39 MutatingAdmissionPolicyBinding=43
internal.apiserver.k8s.io/v1alpha1 StorageVersion=49
apps/v1 StatefulSet=54 Deployment=171 DaemonSet=184 ReplicaSet=187 ControllerRevision=190
apps/v1beta1 Scale=191 StatefulSet=194 Deployment=197 DeploymentRollback=200 ControllerRevision=190
apps/v1beta2 Scale=191 StatefulSet=54 Deployment=171 DaemonSet=184 ReplicaSet=187 ControllerRevision=190
authentication.k8s.io/v1 TokenReview=201 TokenRequest=204 SelfSubjectReview=208
authentication.k8s.io/v1alpha1 SelfSubjectReview=208
authentication.k8s.io/v1beta1 TokenReview=201 SelfSubjectReview=208
authorization.k8s.io/v1 SubjectAccessReview=210 SelfSubjectAccessReview=222 LocalSubjectAccessReview=210 SelfSubjectRulesReview=224
authorization.k8s.io/v1alpha1 AuthorizationConditionsReview=229
authorization.k8s.io/v1beta1 SubjectAccessReview=232 SelfSubjectAccessReview=235 LocalSubjectAccessReview=232 SelfSubjectRulesReview=224
autoscaling/v1 HorizontalPodAutoscaler=237 Scale=241
autoscaling/v2 HorizontalPodAutoscaler=243
batch/v1 Job=263 CronJob=273
batch/v1beta1 CronJob=273 JobTemplate=718
certificates.k8s.io/v1 CertificateSigningRequest=278 ClusterTrustBundle=282 PodCertificateRequest=284
certificates.k8s.io/v1alpha1 ClusterTrustBundle=282 PodCertificateRequest=645
certificates.k8s.io/v1beta1 CertificateSigningRequest=287 ClusterTrustBundle=282 PodCertificateRequest=289
coordination.k8s.io/v1 Lease=291
coordination.k8s.io/v1alpha2 LeaseCandidate=293
coordination.k8s.io/v1beta1 Lease=291 LeaseCandidate=293
v1 PersistentVolume=295 PersistentVolumeClaim=159 Pod=312 PodTemplate=333 ReplicationController=334 Service=337 ServiceAccount=346 Endpoints=347 Node=351 Namespace=369 Binding=373 SerializedReference=374 Event=375 LimitRange=378 ResourceQuota=381 Secret=386 ConfigMap=387 ComponentStatus=388 RangeAllocation=390 Status=6 APIVersions=606 APIGroup=608 Table=50 PartialObjectMetadata=610 PodStatusResult=611 EphemeralContainers=791
discovery.k8s.io/v1 EndpointSlice=391
discovery.k8s.io/v1beta1 EndpointSlice=396
events.k8s.io/v1 Event=398
events.k8s.io/v1beta1 Event=398
extensions/v1beta1 Scale=191 Deployment=197 DeploymentRollback=200 DaemonSet=400 Ingress=402 ReplicaSet=413 NetworkPolicy=415 PodSecurityPolicy=709 ReplicationControllerDummy=50
flowcontrol.apiserver.k8s.io/v1 FlowSchema=422 PriorityLevelConfiguration=432
flowcontrol.apiserver.k8s.io/v1beta1 FlowSchema=422 PriorityLevelConfiguration=438
flowcontrol.apiserver.k8s.io/v1beta2 FlowSchema=422 PriorityLevelConfiguration=438
flowcontrol.apiserver.k8s.io/v1beta3 FlowSchema=422 PriorityLevelConfiguration=441
imagepolicy.k8s.io/v1alpha1 ImageReview=444
lifecycle.k8s.io/v1alpha1 EvictionRequest=448 Eviction=453
networking.k8s.io/v1 NetworkPolicy=415 Ingress=459 IngressClass=468 IPAddress=471 ServiceCIDR=474
networking.k8s.io/v1beta1 Ingress=402 IngressClass=468 IPAddress=471 ServiceCIDR=474
node.k8s.io/v1 RuntimeClass=477
node.k8s.io/v1alpha1 RuntimeClass=480
node.k8s.io/v1beta1 RuntimeClass=477
policy/v1 PodDisruptionBudget=482 Eviction=485
policy/v1beta1 PodDisruptionBudget=482 Eviction=485 PodSecurityPolicy=709
rbac.authorization.k8s.io/v1 Role=488 RoleBinding=490 ClusterRole=493 ClusterRoleBinding=490
rbac.authorization.k8s.io/v1alpha1 Role=495 RoleBinding=497 ClusterRole=499 ClusterRoleBinding=497
rbac.authorization.k8s.io/v1beta1 Role=488 RoleBinding=490 ClusterRole=493 ClusterRoleBinding=490
resource.k8s.io/v1 ResourceSlice=500 DeviceTaintRule=516 ResourceClaim=519 DeviceClass=541 ResourceClaimTemplate=545
resource.k8s.io/v1alpha3 DeviceTaintRule=516 ResourcePoolStatusRequest=547 ResourceSlice=652 ResourceClaim=657 DeviceClass=667 ResourceClaimTemplate=669 PodSchedulingContext=673
resource.k8s.io/v1beta1 ResourceSlice=554 ResourceClaim=558 DeviceClass=541 ResourceClaimTemplate=563
resource.k8s.io/v1beta2 ResourceSlice=500 DeviceTaintRule=516 ResourceClaim=519 DeviceClass=541 ResourceClaimTemplate=545
scheduling.k8s.io/v1 PriorityClass=565
scheduling.k8s.io/v1alpha3 Workload=566 PodGroup=575 CompositePodGroup=579
scheduling.k8s.io/v1beta1 PriorityClass=565 Workload=566 PodGroup=575 CompositePodGroup=579
storage.k8s.io/v1 StorageClass=581 VolumeAttachment=584 CSIDriver=589 CSINode=592 CSIStorageCapacity=600 VolumeAttributesClass=601
storage.k8s.io/v1alpha1 VolumeAttachment=584 CSIStorageCapacity=600 VolumeAttributesClass=601
storage.k8s.io/v1beta1 StorageClass=581 VolumeAttachment=584 CSIDriver=589 CSINode=592 CSIStorageCapacity=600 VolumeAttributesClass=601
storagemigration.k8s.io/v1 StorageVersionMigration=602
storagemigration.k8s.io/v1beta1 StorageVersionMigration=602
scheduling.k8s.io/v1alpha2 Workload=614 PodGroup=617
autoscaling/v2beta1 HorizontalPodAutoscaler=621
autoscaling/v2beta2 HorizontalPodAutoscaler=636
scheduling.k8s.io/v1alpha1 PriorityClass=565 Workload=641
storagemigration.k8s.io/v1alpha1 StorageVersionMigration=647
networking.k8s.io/v1alpha1 IPAddress=471 ServiceCIDR=474 ClusterCIDR=707
coordination.k8s.io/v1alpha1 LeaseCandidate=671
resource.k8s.io/v1alpha2 ResourceClaim=677 PodSchedulingContext=685 ResourceClass=688 ResourceClaimTemplate=690 ResourceSlice=692 ResourceClaimParameters=700 ResourceClassParameters=704
flowcontrol.apiserver.k8s.io/v1alpha1 FlowSchema=422 PriorityLevelConfiguration=438
resource.k8s.io/v1alpha1 ResourceClaim=763 PodScheduling=685 ResourceClass=766 ResourceClaimTemplate=690
batch/v2alpha1 JobTemplate=767 CronJob=788
discovery.k8s.io/v1alpha1 EndpointSlice=792
settings.k8s.io/v1alpha1 PodPreset=795
auditregistration.k8s.io/v1alpha1 AuditSink=797`

/** A line for each message. */
export const messages = `request 1 ?*1;response 2 ?*5
uid 1 s;kind 2 2;resource 3 3;subResource 4 ?s;requestKind 13 ?*2;requestResource 14 ?*3;requestSubResource 15 ?s;name 5 ?s;namespace 6 ?s;operation 7 s;userInfo 8 4;object 9 ?R;oldObject 10 ?R;dryRun 11 ?*b;options 12 ?R
group 1 s;version 2 s;kind 3 s
group 1 s;version 2 s;resource 3 s
username 1 ?s;uid 2 ?s;groups 3 ?[s;extra 4 ?{x
uid 1 s;allowed 2 b;status 3 ?*6;patch 4 ?y;patchType 5 ?*s;auditAnnotations 6 ?{s;warnings 7 ?[s
metadata 1 ?7;status 2 ?s;message 3 ?s;reason 4 ?s;details 5 ?*9;code 6 ?i
selfLink 1 ?s;resourceVersion 2 ?s;continue 3 ?s;remainingItemCount 4 ?*i;shardInfo 5 ?*8
selector 1 s
name 1 ?s;group 2 ?s;kind 3 ?s;uid 6 ?s;causes 4 ?[10;retryAfterSeconds 5 ?i
reason 1 ?s;message 2 ?s;field 3 ?s
metadata 1 ?12;spec 2 ?15;status 3 ?26
name 1 ?s;generateName 2 ?s;namespace 3 ?s;selfLink 4 ?s;uid 5 ?s;resourceVersion 6 ?s;generation 7 ?i;creationTimestamp 8 ?0T;deletionTimestamp 9 ?*T;deletionGracePeriodSeconds 10 ?*i;labels 11 ?{s;annotations 12 ?{s;ownerReferences 13 ?[13;finalizers 14 ?[s;managedFields 17 ?[14
apiVersion 5 s;kind 1 s;name 3 s;uid 4 s;controller 6 ?*b;blockOwnerDeletion 7 ?*b
manager 1 ?s;operation 2 ?s;apiVersion 3 ?s;time 4 ?*T;fieldsType 6 ?s;fieldsV1 7 ?*F;subresource 8 ?s
paramKind 1 ?*16;matchConstraints 2 ?*17;validations 3 ?[23;failurePolicy 4 ?*s;auditAnnotations 5 ?[24;matchConditions 6 ?[25;variables 7 ?[25
apiVersion 1 ?s;kind 2 ?s
namespaceSelector 1 ?*18;objectSelector 2 ?*18;resourceRules 3 ?[20;excludeResourceRules 4 ?[20;matchPolicy 7 ?*s
matchLabels 1 ?{s;matchExpressions 2 ?[19
key 1 s;operator 2 s;values 3 ?[s
resourceNames 1 ?[s; 2 21
operations 1 ?[s; 2 22
apiGroups 1 ?[s;apiVersions 2 ?[s;resources 3 ?[s;scope 4 ?*s
expression 1 s;message 2 ?s;reason 3 ?*s;messageExpression 4 ?s
key 1 s;valueExpression 2 s
name 1 s;expression 2 s
observedGeneration 1 ?i;typeChecking 2 ?*27;conditions 3 ?[29
expressionWarnings 1 ?[28
fieldRef 2 s;warning 3 s
type 1 s;status 2 s;observedGeneration 3 ?i;lastTransitionTime 4 T;reason 5 s;message 6 s
metadata 1 ?12;spec 2 ?31
policyName 1 ?s;paramRef 2 ?*32;matchResources 3 ?*17;validationActions 4 ?[s
name 1 ?s;namespace 2 ?s;selector 3 ?*18;parameterNotFoundAction 4 ?*s
metadata 1 ?12;webhooks 2 ?[34
name 1 s;clientConfig 2 35;rules 3 ?[21;failurePolicy 4 ?*s;matchPolicy 9 ?*s;namespaceSelector 5 ?*18;objectSelector 10 ?*18;sideEffects 6 *s;timeoutSeconds 7 ?*i;admissionReviewVersions 8 [s;matchConditions 11 ?[25
url 3 ?*s;service 1 ?*36;caBundle 2 ?y
namespace 1 s;name 2 s;path 3 ?*s;port 4 ?*i
metadata 1 ?12;webhooks 2 ?[38
name 1 s;clientConfig 2 35;rules 3 ?[21;failurePolicy 4 ?*s;matchPolicy 9 ?*s;namespaceSelector 5 ?*18;objectSelector 11 ?*18;sideEffects 6 *s;timeoutSeconds 7 ?*i;admissionReviewVersions 8 [s;reinvocationPolicy 10 ?*s;matchConditions 12 ?[25
metadata 1 ?12;spec 2 ?40
paramKind 1 ?*16;matchConstraints 2 ?*17;variables 3 ?[25;mutations 4 ?[41;failurePolicy 5 ?*s;matchConditions 6 ?[25;reinvocationPolicy 7 ?s
patchType 2 s;applyConfiguration 3 ?*42;jsonPatch 4 ?*42
expression 1 ?s
metadata 1 ?12;spec 2 ?44
policyName 1 ?s;paramRef 2 ?*32;matchResources 3 ?*17
metadata 1 ?12;webhooks 2 ?[46
name 1 s;clientConfig 2 35;rules 3 ?[21;failurePolicy 4 ?*s;matchPolicy 9 ?*s;namespaceSelector 5 ?*18;objectSelector 10 ?*18;sideEffects 6 ?*s;timeoutSeconds 7 ?*i;admissionReviewVersions 8 ?[s;matchConditions 11 ?[25
metadata 1 ?12;webhooks 2 ?[48
name 1 s;clientConfig 2 35;rules 3 ?[21;failurePolicy 4 ?*s;matchPolicy 9 ?*s;namespaceSelector 5 ?*18;objectSelector 11 ?*18;sideEffects 6 ?*s;timeoutSeconds 7 ?*i;admissionReviewVersions 8 ?[s;reinvocationPolicy 10 ?*s;matchConditions 12 ?[25
metadata 1 ?12;spec 2 50;status 3 51

storageVersions 1 ?[52;commonEncodingVersion 2 ?*s;conditions 3 ?[53
apiServerID 1 ?s;encodingVersion 2 ?s;decodableVersions 3 ?[s;servedVersions 4 ?[s
type 1 s;status 2 s;observedGeneration 3 ?i;lastTransitionTime 4 ?T;reason 5 s;message 6 ?s
metadata 1 ?12;spec 2 ?55;status 3 ?169
replicas 1 ?*i;selector 2 *18;template 3 56;volumeClaimTemplates 4 ?[159;serviceName 5 s;podManagementPolicy 6 ?s;updateStrategy 7 ?165;revisionHistoryLimit 8 ?*i;minReadySeconds 9 ?i;persistentVolumeClaimRetentionPolicy 10 ?*167;ordinals 11 ?*168
metadata 1 ?12;spec 2 ?57
volumes 1 ?[58;initContainers 20 ?[106;containers 2 [106;ephemeralContainers 34 ?[139;restartPolicy 3 ?s;terminationGracePeriodSeconds 4 ?*i;activeDeadlineSeconds 5 ?*i;dnsPolicy 6 ?s;nodeSelector 7 ?{s;serviceAccountName 8 ?s;serviceAccount 9 ?s;automountServiceAccountToken 21 ?*b;nodeName 10 ?s;hostNetwork 11 ?b;hostPID 12 ?b;hostIPC 13 ?b;shareProcessNamespace 27 ?*b;securityContext 14 ?*140;imagePullSecrets 15 ?[69;hostname 16 ?s;subdomain 17 ?s;affinity 18 ?*141;schedulerName 19 ?s;tolerations 22 ?[149;hostAliases 23 ?[150;priorityClassName 24 ?s;priority 25 ?*i;dnsConfig 26 ?*151;readinessGates 28 ?[153;runtimeClassName 29 ?*s;enableServiceLinks 30 ?*b;preemptionPolicy 31 ?*s;overhead 32 ?{Q;topologySpreadConstraints 33 ?[154;setHostnameAsFQDN 35 ?*b;os 36 ?*155;hostUsers 37 ?*b;schedulingGates 38 ?[155;resourceClaims 39 ?[156;resources 40 ?*114;hostnameOverride 41 ?*s;schedulingGroup 43 ?*157;evictionResponders 44 ?[158;podNetwork 45 ?*s
name 1 s; 2 59
hostPath 1 ?*60;emptyDir 2 ?*61;gcePersistentDisk 3 ?*62;awsElasticBlockStore 4 ?*63;gitRepo 5 ?*64;secret 6 ?*65;nfs 7 ?*67;iscsi 8 ?*68;glusterfs 9 ?*70;persistentVolumeClaim 10 ?*71;rbd 11 ?*72;flexVolume 12 ?*73;cinder 13 ?*74;cephfs 14 ?*75;flocker 15 ?*76;downwardAPI 16 ?*77;fc 17 ?*81;azureFile 18 ?*82;configMap 19 ?*83;vsphereVolume 20 ?*84;quobyte 21 ?*85;azureDisk 22 ?*86;photonPersistentDisk 23 ?*87;projected 26 ?*88;portworxVolume 24 ?*95;scaleIO 25 ?*96;storageos 27 ?*97;csi 28 ?*98;ephemeral 29 ?*99;image 30 ?*105
path 1 s;type 2 ?*s
medium 1 ?s;sizeLimit 2 ?*Q;mode 3 ?*i
pdName 1 s;fsType 2 ?s;partition 3 ?i;readOnly 4 ?b
volumeID 1 s;fsType 2 ?s;partition 3 ?i;readOnly 4 ?b
repository 1 s;revision 2 ?s;directory 3 ?s
secretName 1 ?s;items 2 ?[66;defaultMode 3 ?*i;optional 4 ?*b;defaultUser 5 ?*i
key 1 s;path 2 s;mode 3 ?*i;user 4 ?*i
server 1 s;path 2 s;readOnly 3 ?b
targetPortal 1 s;iqn 2 s;lun 3 i;iscsiInterface 4 ?s;fsType 5 ?s;readOnly 6 ?b;portals 7 ?[s;chapAuthDiscovery 8 ?b;chapAuthSession 11 ?b;secretRef 10 ?*69;initiatorName 12 ?*s
name 1 ?s
endpoints 1 s;path 2 s;readOnly 3 ?b
claimName 1 s;readOnly 2 ?b
monitors 1 [s;image 2 s;fsType 3 ?s;pool 4 ?s;user 5 ?s;keyring 6 ?s;secretRef 7 ?*69;readOnly 8 ?b
driver 1 s;fsType 2 ?s;secretRef 3 ?*69;readOnly 4 ?b;options 5 ?{s
volumeID 1 s;fsType 2 ?s;readOnly 3 ?b;secretRef 4 ?*69
monitors 1 [s;path 2 ?s;user 3 ?s;secretFile 4 ?s;secretRef 5 ?*69;readOnly 6 ?b
datasetName 1 ?s;datasetUUID 2 ?s
items 1 ?[78;defaultMode 2 ?*i;defaultUser 3 ?*i
path 1 s;fieldRef 2 ?*79;resourceFieldRef 3 ?*80;mode 4 ?*i;user 5 ?*i
apiVersion 1 ?s;fieldPath 2 s
containerName 1 ?s;resource 2 s;divisor 3 ?Q
targetWWNs 1 ?[s;lun 2 ?*i;fsType 3 ?s;readOnly 4 ?b;wwids 5 ?[s
secretName 1 s;shareName 2 s;readOnly 3 ?b
 1 69;items 2 ?[66;defaultMode 3 ?*i;optional 4 ?*b;defaultUser 5 ?*i
volumePath 1 s;fsType 2 ?s;storagePolicyName 3 ?s;storagePolicyID 4 ?s
registry 1 s;volume 2 s;readOnly 3 ?b;user 4 ?s;group 5 ?s;tenant 6 ?s
diskName 1 s;diskURI 2 s;cachingMode 3 ?*s;fsType 4 ?*s;readOnly 5 ?*b;kind 6 ?*s
pdID 1 s;fsType 2 ?s
sources 1 [89;defaultMode 2 ?*i;defaultUser 3 ?*i
secret 1 ?*90;downwardAPI 2 ?*91;configMap 3 ?*90;serviceAccountToken 4 ?*92;clusterTrustBundle 5 ?*93;podCertificate 6 ?*94
 1 69;items 2 ?[66;optional 4 ?*b
items 1 ?[78
audience 1 ?s;expirationSeconds 2 ?*i;path 3 s;user 4 ?*i
name 1 ?*s;signerName 2 ?*s;labelSelector 3 ?*18;optional 5 ?*b;path 4 s;user 6 ?*i
signerName 1 ?s;keyType 2 ?s;maxExpirationSeconds 3 ?*i;credentialBundlePath 4 ?s;keyPath 5 ?s;certificateChainPath 6 ?s;userAnnotations 7 ?{s;user 8 ?*i
volumeID 1 s;fsType 2 ?s;readOnly 3 ?b
gateway 1 s;system 2 s;secretRef 3 *69;sslEnabled 4 ?b;protectionDomain 5 ?s;storagePool 6 ?s;storageMode 7 ?s;volumeName 8 ?s;fsType 9 ?s;readOnly 10 ?b
volumeName 1 ?s;volumeNamespace 2 ?s;fsType 3 ?s;readOnly 4 ?b;secretRef 5 ?*69
driver 1 s;readOnly 2 ?*b;fsType 3 ?*s;volumeAttributes 4 ?{s;nodePublishSecretRef 5 ?*69
volumeClaimTemplate 1 ?*100
metadata 1 ?12;spec 2 101
accessModes 1 ?[s;selector 4 ?*18;resources 2 ?102;volumeName 3 ?s;storageClassName 5 ?*s;volumeMode 6 ?*s;dataSource 7 ?*103;dataSourceRef 8 ?*104;volumeAttributesClassName 9 ?*s
limits 1 ?{Q;requests 2 ?{Q
apiGroup 1 *s;kind 2 s;name 3 s
apiGroup 1 *s;kind 2 s;name 3 s;namespace 4 ?*s
reference 1 ?s;pullPolicy 2 ?s
name 1 s;image 2 ?s;command 3 ?[s;args 4 ?[s;workingDir 5 ?s;ports 6 ?[107;envFrom 19 ?[108;env 7 ?[110;resources 8 ?114;resizePolicy 23 ?[116;restartPolicy 24 ?*s;restartPolicyRules 25 ?[117;volumeMounts 9 ?[119;volumeDevices 21 ?[120;livenessProbe 10 ?*121;readinessProbe 11 ?*121;startupProbe 22 ?*121;lifecycle 12 ?*128;terminationMessagePath 13 ?s;terminationMessagePolicy 20 ?s;imagePullPolicy 14 ?s;securityContext 15 ?*131;hostCgroupNamespace 26 ?*b;stdin 16 ?b;stdinOnce 17 ?b;tty 18 ?b
name 1 ?s;hostPort 2 ?i;containerPort 3 i;protocol 4 ?s;hostIP 5 ?s
prefix 1 ?s;configMapRef 2 ?*109;secretRef 3 ?*109
 1 69;optional 2 ?*b
name 1 s;value 2 ?s;valueFrom 3 ?*111
fieldRef 1 ?*79;resourceFieldRef 2 ?*80;configMapKeyRef 3 ?*112;secretKeyRef 4 ?*112;fileKeyRef 5 ?*113
 1 69;key 2 s;optional 3 ?*b
volumeName 1 s;path 2 s;key 3 s;optional 4 ?*b
limits 1 ?{Q;requests 2 ?{Q;claims 3 ?[115
name 1 s;request 2 ?s
resourceName 1 s;restartPolicy 2 s
action 1 ?s;exitCodes 2 ?*118
operator 1 ?s;values 2 ?[i
name 1 s;readOnly 2 ?b;recursiveReadOnly 7 ?*s;mountPath 3 s;subPath 4 ?s;mountPropagation 5 ?*s;subPathExpr 6 ?s;bindMountOptions 8 ?[s
name 1 s;devicePath 2 s
 1 122;initialDelaySeconds 2 ?i;timeoutSeconds 3 ?i;periodSeconds 4 ?i;successThreshold 5 ?i;failureThreshold 6 ?i;terminationGracePeriodSeconds 7 ?*i
exec 1 ?*123;httpGet 2 ?*124;tcpSocket 3 ?*126;grpc 4 ?*127
command 1 ?[s
path 1 ?s;port 2 I;host 3 ?s;scheme 4 ?s;httpHeaders 5 ?[125;protocol 6 ?*s
name 1 s;value 2 s
port 1 I;host 2 ?s
port 1 i;service 2 *s;mode 3 ?*s
postStart 1 ?*129;preStop 2 ?*129;stopSignal 3 ?*s
exec 1 ?*123;httpGet 2 ?*124;tcpSocket 3 ?*126;sleep 4 ?*130
seconds 1 i
capabilities 1 ?*132;privileged 2 ?*b;seLinuxOptions 3 ?*133;windowsOptions 10 ?*134;runAsUser 4 ?*i;runAsGroup 8 ?*i;runAsNonRoot 5 ?*b;readOnlyRootFilesystem 6 ?*b;allowPrivilegeEscalation 7 ?*b;procMount 9 ?*s;seccompProfile 11 ?*135;appArmorProfile 12 ?*137;cgroupOptions 13 ?*138
add 1 ?[s;drop 2 ?[s
user 1 ?s;role 2 ?s;type 3 ?s;level 4 ?s
gmsaCredentialSpecName 1 ?*s;gmsaCredentialSpec 2 ?*s;runAsUserName 3 ?*s;hostProcess 4 ?*b
type 1 s;localhostProfile 2 ?*s;oci 3 ?*136
ref 1 s;baseProfile 2 ?*137
type 1 s;localhostProfile 2 ?*s
mountMode 1 ?*s
 1 106;targetContainerName 2 ?s
seLinuxOptions 1 ?*133;windowsOptions 8 ?*134;runAsUser 2 ?*i;runAsGroup 6 ?*i;runAsNonRoot 3 ?*b;supplementalGroups 4 ?[i;supplementalGroupsPolicy 12 ?*s;fsGroup 5 ?*i;sysctls 7 ?[125;fsGroupChangePolicy 9 ?*s;seccompProfile 10 ?*135;appArmorProfile 11 ?*137;seLinuxChangePolicy 13 ?*s
nodeAffinity 1 ?*142;podAffinity 2 ?*146;podAntiAffinity 3 ?*146
requiredDuringSchedulingIgnoredDuringExecution 1 ?*143;preferredDuringSchedulingIgnoredDuringExecution 2 ?[145
nodeSelectorTerms 1 [144
matchExpressions 1 ?[19;matchFields 2 ?[19
weight 1 i;preference 2 144
requiredDuringSchedulingIgnoredDuringExecution 1 ?[147;preferredDuringSchedulingIgnoredDuringExecution 2 ?[148
labelSelector 1 ?*18;namespaces 2 ?[s;topologyKey 3 s;namespaceSelector 4 ?*18;matchLabelKeys 5 ?[s;mismatchLabelKeys 6 ?[s
weight 1 i;podAffinityTerm 2 147
key 1 ?s;operator 2 ?s;value 3 ?s;effect 4 ?s;tolerationSeconds 5 ?*i
ip 1 s;hostnames 2 ?[s
nameservers 1 ?[s;searches 2 ?[s;options 3 ?[152
name 1 ?s;value 2 ?*s
conditionType 1 s
maxSkew 1 i;topologyKey 2 s;whenUnsatisfiable 3 s;labelSelector 4 ?*18;minDomains 5 ?*i;nodeAffinityPolicy 6 ?*s;nodeTaintsPolicy 7 ?*s;matchLabelKeys 8 ?[s
name 1 s
name 1 s;resourceClaimName 3 ?*s;resourceClaimTemplateName 4 ?*s
podGroupName 1 ?*s
name 1 s;priority 2 *i
metadata 1 ?12;spec 2 ?101;status 3 ?160
phase 1 ?s;accessModes 2 ?[s;capacity 3 ?{Q;conditions 4 ?[161;allocatedResources 5 ?{Q;allocatedResourceStatuses 7 ?{s;currentVolumeAttributesClassName 8 ?*s;modifyVolumeStatus 9 ?*162;healthStatus 10 ?*163
type 1 s;status 2 s;lastProbeTime 3 ?T;lastTransitionTime 4 ?T;reason 5 ?s;message 6 ?s
targetVolumeAttributesClassName 1 ?s;status 2 s
healthConditions 1 ?[164;lastTransitionTime 2 ?T
status 1 s;reason 2 s;message 3 ?s
type 1 ?s;rollingUpdate 2 ?*166
partition 1 ?*i;maxUnavailable 2 ?*I
whenDeleted 1 ?s;whenScaled 2 ?s
start 1 i
observedGeneration 1 ?i;replicas 2 i;readyReplicas 3 ?i;currentReplicas 4 ?i;updatedReplicas 5 ?i;currentRevision 6 ?s;updateRevision 7 ?s;collisionCount 9 ?*i;conditions 10 ?[170;availableReplicas 11 i
type 1 s;status 2 s;lastTransitionTime 3 ?T;reason 4 ?s;message 5 ?s
metadata 1 ?12;spec 2 ?172;status 3 ?182
replicas 1 ?*i;selector 2 *18;template 3 56;strategy 4 ?173;minReadySeconds 5 ?i;revisionHistoryLimit 6 ?*i;paused 7 ?b;progressDeadlineSeconds 9 ?*i;scheduling 10 ?*175
type 1 ?s;rollingUpdate 2 ?*174
maxUnavailable 1 ?*I;maxSurge 2 ?*I
schedulingPolicy 1 ?*176;schedulingConstraints 2 ?*178;disruptionMode 3 ?*180;resourceClaims 4 ?[181
basic 1 ?*50;gang 2 ?*177
minCount 1 ?*i
topology 1 ?[179
key 1 s
single 1 ?*50;all 2 ?*50
name 1 s;resourceClaimName 2 ?*s;resourceClaimTemplateName 3 ?*s
observedGeneration 1 ?i;replicas 2 ?i;updatedReplicas 3 ?i;readyReplicas 7 ?i;availableReplicas 4 ?i;unavailableReplicas 5 ?i;terminatingReplicas 9 ?*i;conditions 6 ?[183;collisionCount 8 ?*i
type 1 s;status 2 s;lastUpdateTime 6 ?T;lastTransitionTime 7 ?T;reason 4 ?s;message 5 ?s
metadata 1 ?12;spec 2 ?185;status 3 ?186
selector 1 *18;template 2 56;updateStrategy 3 ?173;minReadySeconds 4 ?i;revisionHistoryLimit 6 ?*i
currentNumberScheduled 1 i;numberMisscheduled 2 i;desiredNumberScheduled 3 i;numberReady 4 i;observedGeneration 5 ?i;updatedNumberScheduled 6 ?i;numberAvailable 7 ?i;numberUnavailable 8 ?i;collisionCount 9 ?*i;conditions 10 ?[170
metadata 1 ?12;spec 2 ?188;status 3 ?189
replicas 1 ?*i;minReadySeconds 4 ?i;selector 2 *18;template 3 ?56
replicas 1 i;fullyLabeledReplicas 2 ?i;readyReplicas 4 ?i;availableReplicas 5 ?i;terminatingReplicas 7 ?*i;observedGeneration 3 ?i;conditions 6 ?[170
metadata 1 ?12;data 2 R;revision 3 i
metadata 1 ?12;spec 2 ?192;status 3 ?193
replicas 1 ?i
replicas 1 i;selector 2 ?{s;targetSelector 3 ?s
metadata 1 ?12;spec 2 ?195;status 3 ?196
replicas 1 ?*i;selector 2 ?*18;template 3 56;volumeClaimTemplates 4 ?[159;serviceName 5 s;podManagementPolicy 6 ?s;updateStrategy 7 ?165;revisionHistoryLimit 8 ?*i;minReadySeconds 9 ?i;persistentVolumeClaimRetentionPolicy 10 ?*167;ordinals 11 ?*168
observedGeneration 1 ?*i;replicas 2 i;readyReplicas 3 ?i;currentReplicas 4 ?i;updatedReplicas 5 ?i;currentRevision 6 ?s;updateRevision 7 ?s;collisionCount 9 ?*i;conditions 10 ?[170;availableReplicas 11 i
metadata 1 ?12;spec 2 ?198;status 3 ?182
replicas 1 ?*i;selector 2 ?*18;template 3 56;strategy 4 ?173;minReadySeconds 5 ?i;revisionHistoryLimit 6 ?*i;paused 7 ?b;rollbackTo 8 ?*199;progressDeadlineSeconds 9 ?*i;scheduling 10 ?*175
revision 1 ?i
name 1 s;updatedAnnotations 2 ?{s;rollbackTo 3 199
metadata 1 ?12;spec 2 202;status 3 ?203
token 1 ?s;audiences 2 ?[s
authenticated 1 ?b;user 2 ?4;audiences 4 ?[s;error 3 ?s
metadata 1 ?12;spec 2 205;status 3 ?207
audiences 1 [s;expirationSeconds 4 *i;boundObjectRef 3 *206;attestations 5 ?{x
kind 1 ?s;apiVersion 2 ?s;name 3 ?s;uid 4 ?s
token 1 s;expirationTimestamp 2 T
metadata 1 ?12;status 2 ?209
userInfo 1 ?4
metadata 1 ?12;spec 2 211;status 3 ?216
resourceAttributes 1 ?*212;nonResourceAttributes 2 ?*214;user 3 ?s;groups 4 ?[s;extra 5 ?{x;uid 6 ?s;authorizationOptions 7 ?*215
namespace 1 ?s;verb 2 ?s;group 3 ?s;version 4 ?s;resource 5 ?s;subresource 6 ?s;name 7 ?s;fieldSelector 8 ?*213;labelSelector 9 ?*213
rawSelector 1 ?s;requirements 2 ?[19
path 1 ?s;verb 2 ?s
handledDecisionTypes 1 [s
allowed 1 b;denied 4 ?b;reason 2 ?s;evaluationError 3 ?s;conditionalDecision 5 ?*217
type 1 s;deny 2 ?*218;noOpinion 3 ?*218;allow 4 ?*218;conditionsMap 5 ?*219;union 6 ?[221
reason 1 ?s;evaluationError 2 ?s
denyConditions 1 ?[220;noOpinionConditions 2 ?[220;allowConditions 3 ?[220
id 1 s;condition 2 ?s;type 3 ?s;description 4 ?s
authorizerName 1 s;decision 2 217
metadata 1 ?12;spec 2 223;status 3 ?216
resourceAttributes 1 ?*212;nonResourceAttributes 2 ?*214;authorizationOptions 3 ?*215
metadata 1 ?12;spec 2 225;status 3 ?226
namespace 1 ?s
resourceRules 1 [227;nonResourceRules 2 [228;incomplete 3 b;evaluationError 4 ?s
verbs 1 [s;apiGroups 2 ?[s;resources 3 ?[s;resourceNames 4 ?[s
verbs 1 [s;nonResourceURLs 2 ?[s
metadata 1 ?12;request 2 ?*230;response 3 ?*231
decision 1 217;admissionRequest 2 ?*1
uid 1 s;decision 2 217
metadata 1 ?12;spec 2 233;status 3 ?234
resourceAttributes 1 ?*212;nonResourceAttributes 2 ?*214;user 3 ?s;group 4 ?[s;extra 5 ?{x;uid 6 ?s
allowed 1 b;denied 4 ?b;reason 2 ?s;evaluationError 3 ?s
metadata 1 ?12;spec 2 236;status 3 ?234
resourceAttributes 1 ?*212;nonResourceAttributes 2 ?*214
metadata 1 ?12;spec 2 ?238;status 3 ?240
scaleTargetRef 1 239;minReplicas 2 ?*i;maxReplicas 3 i;targetCPUUtilizationPercentage 4 ?*i
kind 1 s;name 2 s;apiVersion 3 ?s
observedGeneration 1 ?*i;lastScaleTime 2 ?*T;currentReplicas 3 i;desiredReplicas 4 i;currentCPUUtilizationPercentage 5 ?*i
metadata 1 ?12;spec 2 ?192;status 3 ?242
replicas 1 i;selector 2 ?s
metadata 1 ?12;spec 2 ?244;status 3 ?255
scaleTargetRef 1 239;minReplicas 2 ?*i;maxReplicas 3 i;metrics 4 ?[245;behavior 5 ?*252
type 1 s;object 2 ?*246;pods 3 ?*249;resource 4 ?*250;containerResource 7 ?*251;external 5 ?*249
describedObject 1 239;target 2 247;metric 3 248
type 1 s;value 2 ?*Q;averageValue 3 ?*Q;averageUtilization 4 ?*i
name 1 s;selector 2 ?*18
metric 1 248;target 2 247
name 1 s;target 2 247
name 1 s;target 2 247;container 3 s
scaleUp 1 ?*253;scaleDown 2 ?*253
stabilizationWindowSeconds 3 ?*i;selectPolicy 1 ?*s;policies 2 ?[254;tolerance 4 ?*Q
type 1 s;value 2 i;periodSeconds 3 i
observedGeneration 1 ?*i;lastScaleTime 2 ?*T;currentReplicas 3 ?i;desiredReplicas 4 i;currentMetrics 5 [256;conditions 6 ?[262
type 1 s;object 2 ?*257;pods 3 ?*259;resource 4 ?*260;containerResource 7 ?*261;external 5 ?*259
metric 1 248;current 2 258;describedObject 3 239
value 1 ?*Q;averageValue 2 ?*Q;averageUtilization 3 ?*i
metric 1 248;current 2 258
name 1 s;current 2 258
name 1 s;current 2 258;container 3 s
type 1 s;status 2 s;lastTransitionTime 3 ?T;reason 4 ?s;message 5 ?s;observedGeneration 6 ?*i
metadata 1 ?12;spec 2 ?264;status 3 ?271
parallelism 1 ?*i;completions 2 ?*i;activeDeadlineSeconds 3 ?*i;podFailurePolicy 11 ?*265;successPolicy 16 ?*269;backoffLimit 7 ?*i;backoffLimitPerIndex 12 ?*i;maxFailedIndexes 13 ?*i;selector 4 ?*18;manualSelector 5 ?*b;template 6 56;ttlSecondsAfterFinished 8 ?*i;completionMode 9 ?*s;suspend 10 ?*b;podReplacementPolicy 14 ?*s;managedBy 15 ?*s;scheduling 17 ?*175
rules 1 [266
action 1 s;onExitCodes 2 ?*267;onPodConditions 3 ?[268;name 4 ?*s
containerName 1 ?*s;operator 2 s;values 3 [i
type 1 s;status 2 s
rules 1 [270
succeededIndexes 1 ?*s;succeededCount 2 ?*i
conditions 1 ?[161;startTime 2 ?*T;completionTime 3 ?*T;active 4 ?i;succeeded 5 ?i;failed 6 ?i;terminating 11 ?*i;completedIndexes 7 ?s;failedIndexes 10 ?*s;uncountedTerminatedPods 8 ?*272;ready 9 ?*i
succeeded 1 ?[s;failed 2 ?[s
metadata 1 ?12;spec 2 ?274;status 3 ?276
schedule 1 s;timeZone 8 ?*s;startingDeadlineSeconds 2 ?*i;concurrencyPolicy 3 ?s;suspend 4 ?*b;jobTemplate 5 275;successfulJobsHistoryLimit 6 ?*i;failedJobsHistoryLimit 7 ?*i
metadata 1 ?12;spec 2 ?264
active 1 ?[277;lastScheduleTime 4 ?*T;lastSuccessfulTime 5 ?*T
kind 1 ?s;namespace 2 ?s;name 3 ?s;uid 4 ?s;apiVersion 5 ?s;resourceVersion 6 ?s;fieldPath 7 ?s
metadata 1 ?12;spec 2 279;status 3 ?280
request 1 y;signerName 7 s;expirationSeconds 8 ?*i;usages 5 ?[s;username 2 ?s;uid 3 ?s;groups 4 ?[s;extra 6 ?{x
conditions 1 ?[281;certificate 2 ?y
type 1 s;status 6 s;reason 2 ?s;message 3 ?s;lastUpdateTime 4 ?T;lastTransitionTime 5 ?T
metadata 1 ?12;spec 2 283
signerName 1 ?s;trustBundle 2 s
metadata 1 ?12;spec 2 285;status 3 ?286
signerName 1 s;podName 2 s;podUID 3 s;serviceAccountName 4 s;serviceAccountUID 5 s;nodeName 6 s;nodeUID 7 s;maxExpirationSeconds 8 ?*i;stubPKCS10Request 12 y;unverifiedUserAnnotations 11 ?{s
conditions 1 ?[29;certificateChain 2 ?s;notBefore 4 ?*T;beginRefreshAt 5 ?*T;notAfter 6 ?*T
metadata 1 ?12;spec 2 288;status 3 ?280
request 1 y;signerName 7 ?*s;expirationSeconds 8 ?*i;usages 5 ?[s;username 2 ?s;uid 3 ?s;groups 4 ?[s;extra 6 ?{x
metadata 1 ?12;spec 2 290;status 3 ?286
signerName 1 s;podName 2 s;podUID 3 s;serviceAccountName 4 s;serviceAccountUID 5 s;nodeName 6 s;nodeUID 7 s;maxExpirationSeconds 8 ?*i;pkixPublicKey 9 y;proofOfPossession 10 y;stubPKCS10Request 12 y;unverifiedUserAnnotations 11 ?{s
metadata 1 ?12;spec 2 ?292
holderIdentity 1 ?*s;leaseDurationSeconds 2 ?*i;acquireTime 3 ?*M;renewTime 4 ?*M;leaseTransitions 5 ?*i;strategy 6 ?*s;preferredHolder 7 ?*s
metadata 1 ?12;spec 2 ?294
leaseName 1 s;pingTime 2 ?*M;renewTime 3 ?*M;binaryVersion 4 s;emulationVersion 5 ?s;strategy 6 ?s
metadata 1 ?12;spec 2 ?296;status 3 ?311
capacity 1 ?{Q; 2 297;accessModes 3 ?[s;claimRef 4 ?*277;persistentVolumeReclaimPolicy 5 ?s;storageClassName 6 ?s;mountOptions 7 ?[s;volumeMode 8 ?*s;nodeAffinity 9 ?*310;volumeAttributesClassName 10 ?*s
gcePersistentDisk 1 ?*62;awsElasticBlockStore 2 ?*63;hostPath 3 ?*60;glusterfs 4 ?*298;nfs 5 ?*67;rbd 6 ?*299;iscsi 7 ?*301;cinder 8 ?*302;cephfs 9 ?*303;fc 10 ?*81;flocker 11 ?*76;flexVolume 12 ?*304;azureFile 13 ?*305;vsphereVolume 14 ?*84;quobyte 15 ?*85;azureDisk 16 ?*86;photonPersistentDisk 17 ?*87;portworxVolume 18 ?*95;scaleIO 19 ?*306;local 20 ?*307;storageos 21 ?*308;csi 22 ?*309
endpoints 1 s;path 2 s;readOnly 3 ?b;endpointsNamespace 4 ?*s
monitors 1 [s;image 2 s;fsType 3 ?s;pool 4 ?s;user 5 ?s;keyring 6 ?s;secretRef 7 ?*300;readOnly 8 ?b
name 1 ?s;namespace 2 ?s
targetPortal 1 s;iqn 2 s;lun 3 i;iscsiInterface 4 ?s;fsType 5 ?s;readOnly 6 ?b;portals 7 ?[s;chapAuthDiscovery 8 ?b;chapAuthSession 11 ?b;secretRef 10 ?*300;initiatorName 12 ?*s
volumeID 1 s;fsType 2 ?s;readOnly 3 ?b;secretRef 4 ?*300
monitors 1 [s;path 2 ?s;user 3 ?s;secretFile 4 ?s;secretRef 5 ?*300;readOnly 6 ?b
driver 1 s;fsType 2 ?s;secretRef 3 ?*300;readOnly 4 ?b;options 5 ?{s
secretName 1 s;shareName 2 s;readOnly 3 ?b;secretNamespace 4 *s
gateway 1 s;system 2 s;secretRef 3 *300;sslEnabled 4 ?b;protectionDomain 5 ?s;storagePool 6 ?s;storageMode 7 ?s;volumeName 8 ?s;fsType 9 ?s;readOnly 10 ?b
path 1 s;fsType 2 ?*s
volumeName 1 ?s;volumeNamespace 2 ?s;fsType 3 ?s;readOnly 4 ?b;secretRef 5 ?*277
driver 1 s;volumeHandle 2 s;readOnly 3 ?b;fsType 4 ?s;volumeAttributes 5 ?{s;controllerPublishSecretRef 6 ?*300;nodeStageSecretRef 7 ?*300;nodePublishSecretRef 8 ?*300;controllerExpandSecretRef 9 ?*300;nodeExpandSecretRef 10 ?*300
required 1 ?*143
phase 1 ?s;message 2 ?s;reason 3 ?s;lastPhaseTransitionTime 4 ?*T
metadata 1 ?12;spec 2 ?57;status 3 ?313
observedGeneration 17 ?i;phase 1 ?s;conditions 2 ?[314;message 3 ?s;reason 4 ?s;nominatedNodeName 11 ?s;hostIP 5 ?s;hostIPs 16 ?[315;podIP 6 ?s;podIPs 12 ?[315;startTime 7 ?*T;initContainerStatuses 10 ?[316;containerStatuses 8 ?[316;qosClass 9 ?s;ephemeralContainerStatuses 13 ?[316;resize 14 ?s;resourceClaimStatuses 15 ?[328;extendedResourceClaimStatus 18 ?*329;allocatedResources 19 ?{Q;resources 20 ?*114;extraNodeAllocatableResources 24 ?[331;volumeStatuses 23 ?[332
type 1 s;observedGeneration 7 ?i;status 2 s;lastProbeTime 3 ?T;lastTransitionTime 4 ?T;reason 5 ?s;message 6 ?s
ip 1 s
name 1 s;state 2 ?317;lastState 3 ?317;ready 4 b;restartCount 5 i;image 6 s;imageID 7 s;containerID 8 ?s;started 9 ?*b;allocatedResources 10 ?{Q;resources 11 ?*114;volumeMounts 12 ?[321;user 13 ?*324;allocatedResourcesStatus 14 ?[326;stopSignal 15 ?*s
waiting 1 ?*318;running 2 ?*319;terminated 3 ?*320
reason 1 ?s;message 2 ?s
startedAt 1 ?T
exitCode 1 i;signal 2 ?i;reason 3 ?s;message 4 ?s;startedAt 5 ?T;finishedAt 6 ?T;containerID 7 ?s
name 1 s;mountPath 2 s;readOnly 3 ?b;recursiveReadOnly 4 ?*s;volumeStatus 5 ?*322
image 1 ?*323
imageRef 1 ?s
linux 1 ?*325
uid 1 i;gid 2 i;supplementalGroups 3 ?[i
name 1 s;resources 2 ?[327
resourceID 1 s;health 2 ?s;message 6 ?*s
name 1 s;resourceClaimName 2 ?*s
requestMappings 1 [330;resourceClaimName 2 s
containerName 1 s;resourceName 2 s;requestName 3 s
containerName 1 s;requests 2 ?{Q;limits 3 ?{Q
name 1 s;healthStatus 2 ?*163;hostPhase 3 ?s
metadata 1 ?12;template 2 ?56
metadata 1 ?12;spec 2 ?335;status 3 ?336
replicas 1 ?*i;minReadySeconds 4 ?i;selector 2 ?{s;template 3 ?*56
replicas 1 i;fullyLabeledReplicas 2 ?i;readyReplicas 4 ?i;availableReplicas 5 ?i;observedGeneration 3 ?i;conditions 6 ?[170
metadata 1 ?12;spec 2 ?338;status 3 ?342
ports 1 ?[339;selector 2 ?{s;clusterIP 3 ?s;clusterIPs 18 ?[s;type 4 ?s;externalIPs 5 ?[s;sessionAffinity 7 ?s;loadBalancerIP 8 ?s;loadBalancerSourceRanges 9 ?[s;externalName 10 ?s;externalTrafficPolicy 11 ?s;healthCheckNodePort 12 ?i;publishNotReadyAddresses 13 ?b;sessionAffinityConfig 14 ?*340;ipFamilies 19 ?[s;ipFamilyPolicy 17 ?*s;allocateLoadBalancerNodePorts 20 ?*b;loadBalancerClass 21 ?*s;internalTrafficPolicy 22 ?*s;trafficDistribution 23 ?*s
name 1 ?s;protocol 2 ?s;appProtocol 6 ?*s;port 3 i;targetPort 4 ?I;nodePort 5 ?i
clientIP 1 ?*341
timeoutSeconds 1 ?*i
loadBalancer 1 ?343;conditions 2 ?[29
ingress 1 ?[344
ip 1 ?s;hostname 2 ?s;ipMode 3 ?*s;ports 4 ?[345
port 1 i;protocol 2 s;error 3 ?*s
metadata 1 ?12;secrets 2 ?[277;imagePullSecrets 3 ?[69;automountServiceAccountToken 4 ?*b
metadata 1 ?12;subsets 2 ?[348
addresses 1 ?[349;notReadyAddresses 2 ?[349;ports 3 ?[350
ip 1 s;hostname 3 ?s;nodeName 4 ?*s;targetRef 2 ?*277
name 1 ?s;port 2 i;protocol 3 ?s;appProtocol 4 ?*s
metadata 1 ?12;spec 2 ?352;status 3 ?357
podCIDR 1 ?s;podCIDRs 7 ?[s;providerID 3 ?s;unschedulable 4 ?b;taints 5 ?[353;configSource 6 ?*354;externalID 2 ?s;podPreemptionPolicy 8 ?*356
key 1 s;value 2 ?s;effect 3 s;timeAdded 4 ?*T
configMap 2 ?*355
namespace 1 s;name 2 s;uid 3 ?s;resourceVersion 4 ?s;kubeletConfigKey 5 s
disableResizePreemption 1 ?[s
capacity 1 ?{Q;allocatable 2 ?{Q;phase 3 ?s;conditions 4 ?[358;addresses 5 ?[359;daemonEndpoints 6 ?360;nodeInfo 7 ?362;images 8 ?[364;volumesInUse 9 ?[s;volumesAttached 10 ?[120;config 11 ?*365;runtimeHandlers 12 ?[366;features 13 ?*368;declaredFeatures 14 ?[s
type 1 s;status 2 s;lastHeartbeatTime 3 ?T;lastTransitionTime 4 ?T;reason 5 ?s;message 6 ?s
type 1 s;address 2 s
kubeletEndpoint 1 ?361
Port 1 i
machineID 1 s;systemUUID 2 s;bootID 3 s;kernelVersion 4 s;osImage 5 s;containerRuntimeVersion 6 s;kubeletVersion 7 s;kubeProxyVersion 8 s;operatingSystem 9 s;architecture 10 s;swap 11 ?*363;runningInUserNamespace 12 ?*b
capacity 1 ?*i
names 1 [s;sizeBytes 2 ?i
assigned 1 ?*354;active 2 ?*354;lastKnownGood 3 ?*354;error 4 ?s
name 1 s;features 2 ?*367
recursiveReadOnlyMounts 1 ?*b;userNamespaces 2 ?*b;cgroupNamespaces 3 ?*b
supplementalGroupsPolicy 1 ?*b
metadata 1 ?12;spec 2 ?370;status 3 ?371
finalizers 1 ?[s
phase 1 ?s;conditions 2 ?[372
type 1 s;status 2 s;lastTransitionTime 4 ?T;reason 5 ?s;message 6 ?s
metadata 1 ?12;target 2 277
reference 1 ?277
metadata 1 12;involvedObject 2 277;reason 3 ?s;message 4 ?s;source 5 ?376;firstTimestamp 6 ?T;lastTimestamp 7 ?T;count 8 ?i;type 9 ?s;eventTime 10 ?M;series 11 ?*377;action 12 ?s;related 13 ?*277;reportingComponent 14 s;reportingInstance 15 s
component 1 ?s;host 2 ?s
count 1 ?i;lastObservedTime 2 ?M
metadata 1 ?12;spec 2 ?379
limits 1 [380
type 1 s;max 2 ?{Q;min 3 ?{Q;default 4 ?{Q;defaultRequest 5 ?{Q;maxLimitRequestRatio 6 ?{Q
metadata 1 ?12;spec 2 ?382;status 3 ?385
hard 1 ?{Q;scopes 2 ?[s;scopeSelector 3 ?*383
matchExpressions 1 ?[384
scopeName 1 s;operator 2 s;values 3 ?[s
hard 1 ?{Q;used 2 ?{Q
metadata 1 ?12;immutable 5 ?*b;data 2 ?{y;stringData 4 ?{s;type 3 ?s
metadata 1 ?12;immutable 4 ?*b;data 2 ?{s;binaryData 3 ?{y
metadata 1 ?12;conditions 2 ?[389
type 1 s;status 2 s;message 3 ?s;error 4 ?s
metadata 1 ?12;range 2 s;data 3 y
metadata 1 ?12;addressType 4 s;endpoints 2 [392;ports 3 [395
addresses 1 [s;conditions 2 ?393;hostname 3 ?*s;targetRef 4 ?*277;deprecatedTopology 5 ?{s;nodeName 6 ?*s;zone 7 ?*s;hints 8 ?*394
ready 1 ?*b;serving 2 ?*b;terminating 3 ?*b
forZones 1 ?[155;forNodes 2 ?[155
name 1 ?*s;protocol 2 ?*s;port 3 ?*i;appProtocol 4 ?*s
metadata 1 ?12;addressType 4 s;endpoints 2 [397;ports 3 [395
addresses 1 [s;conditions 2 ?393;hostname 3 ?*s;targetRef 4 ?*277;topology 5 ?{s;nodeName 6 ?*s;hints 7 ?*394
metadata 1 12;eventTime 2 M;series 3 ?*399;reportingController 4 ?s;reportingInstance 5 ?s;action 6 ?s;reason 7 ?s;regarding 8 ?277;related 9 ?*277;note 10 ?s;type 11 ?s;deprecatedSource 12 ?376;deprecatedFirstTimestamp 13 ?T;deprecatedLastTimestamp 14 ?T;deprecatedCount 15 ?i
count 1 i;lastObservedTime 2 M
metadata 1 ?12;spec 2 ?401;status 3 ?186
selector 1 ?*18;template 2 56;updateStrategy 3 ?173;minReadySeconds 4 ?i;templateGeneration 5 ?i;revisionHistoryLimit 6 ?*i
metadata 1 ?12;spec 2 ?403;status 3 ?410
ingressClassName 4 ?*s;backend 1 ?*404;tls 2 ?[405;rules 3 ?[406
serviceName 1 ?s;servicePort 2 ?I;resource 3 ?*103
hosts 1 ?[s;secretName 2 ?s
host 1 ?s; 2 407
http 1 ?*408
paths 1 [409
path 1 ?s;pathType 3 ?*s;backend 2 404
loadBalancer 1 ?411
ingress 1 ?[412
ip 1 ?s;hostname 2 ?s;ports 4 ?[345
metadata 1 ?12;spec 2 ?414;status 3 ?189
replicas 1 ?*i;minReadySeconds 4 ?i;selector 2 ?*18;template 3 ?56
metadata 1 ?12;spec 2 ?416
podSelector 1 18;ingress 2 ?[417;egress 3 ?[421;policyTypes 4 ?[s
ports 1 ?[418;from 2 ?[419
protocol 1 ?*s;port 2 ?*I;endPort 3 ?*i
podSelector 1 ?*18;namespaceSelector 2 ?*18;ipBlock 3 ?*420
cidr 1 s;except 2 ?[s
ports 1 ?[418;to 2 ?[419
metadata 1 ?12;spec 2 ?423;status 3 ?430
priorityLevelConfiguration 1 155;matchingPrecedence 2 i;distinguisherMethod 3 ?*424;rules 4 ?[425
type 1 s
subjects 1 [426;resourceRules 2 ?[428;nonResourceRules 3 ?[429
kind 1 s;user 2 ?*155;group 3 ?*155;serviceAccount 4 ?*427
namespace 1 s;name 2 s
verbs 1 [s;apiGroups 2 [s;resources 3 [s;clusterScope 4 ?b;namespaces 5 [s
verbs 1 [s;nonResourceURLs 6 [s
conditions 1 ?[431
type 1 ?s;status 2 ?s;lastTransitionTime 3 ?T;reason 4 ?s;message 5 ?s
metadata 1 ?12;spec 2 ?433;status 3 ?430
type 1 s;limited 2 ?*434;exempt 3 ?*437
nominalConcurrencyShares 1 *i;limitResponse 2 ?435;lendablePercent 3 ?*i;borrowingLimitPercent 4 ?*i
type 1 s;queuing 2 ?*436
queues 1 i;handSize 2 i;queueLengthLimit 3 i
nominalConcurrencyShares 1 ?*i;lendablePercent 2 ?*i
metadata 1 ?12;spec 2 ?439;status 3 ?430
type 1 s;limited 2 ?*440;exempt 3 ?*437
assuredConcurrencyShares 1 i;limitResponse 2 ?435;lendablePercent 3 ?*i;borrowingLimitPercent 4 ?*i
metadata 1 ?12;spec 2 ?442;status 3 ?430
type 1 s;limited 2 ?*443;exempt 3 ?*437
nominalConcurrencyShares 1 i;limitResponse 2 ?435;lendablePercent 3 ?*i;borrowingLimitPercent 4 ?*i
metadata 1 ?12;spec 2 445;status 3 ?447
containers 1 ?[446;annotations 2 ?{s;namespace 3 ?s
image 1 ?s
allowed 1 b;reason 2 ?s;auditAnnotations 3 ?{s
metadata 1 ?12;spec 2 449;status 3 ?452
target 1 450;requester 2 s;intent 3 s
pod 1 ?*451
name 1 s;uid 2 s
conditions 1 ?[29;observedGeneration 2 ?*i
metadata 1 ?12;spec 2 454;status 3 ?455
target 1 450
conditions 1 ?[29;observedGeneration 2 ?*i;requesters 3 ?[456;targetResponders 4 ?[457;responders 5 ?[458
name 1 s;intent 2 s
name 1 s;priority 2 *i;state 3 s
name 1 s;startTime 2 ?*T;heartbeatTime 3 ?*T;expectedCompletionTime 4 ?*T;completionTime 5 ?*T;message 6 ?*s
metadata 1 ?12;spec 2 ?460;status 3 ?410
ingressClassName 4 ?*s;defaultBackend 1 ?*461;tls 2 ?[405;rules 3 ?[464
service 4 ?*462;resource 3 ?*103
name 1 s;port 2 ?463
name 1 ?s;number 2 ?i
host 1 ?s; 2 465
http 1 ?*466
paths 1 [467
path 1 ?s;pathType 3 *s;backend 2 461
metadata 1 ?12;spec 2 ?469
controller 1 ?s;parameters 2 ?*470
apiGroup 1 ?*s;kind 2 s;name 3 s;scope 4 *s;namespace 5 ?*s
metadata 1 ?12;spec 2 ?472
parentRef 1 ?*473
group 1 ?s;resource 2 ?s;namespace 3 ?s;name 4 ?s
metadata 1 ?12;spec 2 ?475;status 3 ?476
cidrs 1 ?[s
conditions 1 ?[29
metadata 1 ?12;handler 2 s;overhead 3 ?*478;scheduling 4 ?*479
podFixed 1 ?{Q
nodeSelector 1 ?{s;tolerations 2 ?[149
metadata 1 ?12;spec 2 481
runtimeHandler 1 s;overhead 2 ?*478;scheduling 3 ?*479
metadata 1 ?12;spec 2 ?483;status 3 ?484
minAvailable 1 ?*I;selector 2 ?*18;maxUnavailable 3 ?*I;unhealthyPodEvictionPolicy 4 ?*s
observedGeneration 1 ?i;disruptedPods 2 ?{T;disruptionsAllowed 3 i;currentHealthy 4 i;desiredHealthy 5 i;expectedPods 6 i;conditions 7 ?[29
metadata 1 ?12;deleteOptions 2 ?*486
gracePeriodSeconds 1 ?*i;preconditions 2 ?*487;orphanDependents 3 ?*b;propagationPolicy 4 ?*s;dryRun 5 ?[s;ignoreStoreReadErrorWithClusterBreakingPotential 6 ?*b
uid 1 ?*s;resourceVersion 2 ?*s
metadata 1 ?12;rules 2 [489
verbs 1 [s;apiGroups 2 ?[s;resources 3 ?[s;resourceNames 4 ?[s;nonResourceURLs 5 ?[s
metadata 1 ?12;subjects 2 ?[491;roleRef 3 492
kind 1 s;apiGroup 2 ?s;name 3 s;namespace 4 ?s
apiGroup 1 s;kind 2 s;name 3 s
metadata 1 ?12;rules 2 [489;aggregationRule 3 ?*494
clusterRoleSelectors 1 ?[18
metadata 1 ?12;rules 2 [496
verbs 1 [s;apiGroups 3 ?[s;resources 4 ?[s;resourceNames 5 ?[s;nonResourceURLs 6 ?[s
metadata 1 ?12;subjects 2 ?[498;roleRef 3 492
kind 1 s;apiVersion 2 ?s;name 3 s;namespace 4 ?s
metadata 1 ?12;rules 2 [496;aggregationRule 3 ?*494
metadata 1 ?12;spec 2 501
driver 1 s;pool 2 502;nodeName 3 ?*s;nodeSelector 4 ?*143;allNodes 5 ?*b;devices 6 ?[503;perDeviceNodeSelection 7 ?*b;sharedCounters 8 ?[514;partitionTypeAttribute 9 ?*s;skipNodeOperations 10 ?[s
name 1 s;generation 2 i;resourceSliceCount 3 i
name 1 s;attributes 2 ?{504;capacity 3 ?{505;consumesCounters 4 ?[508;nodeName 5 ?*s;nodeSelector 6 ?*143;allNodes 7 ?*b;taints 8 ?[353;bindsToNode 9 ?*b;bindingConditions 10 ?[s;bindingFailureConditions 11 ?[s;allowMultipleAllocations 12 ?*b;nodeAllocatableResources 14 ?{511
int 2 ?*i;bool 3 ?*b;string 4 ?*s;version 5 ?*s;ints 6 ?[i;bools 7 ?[b;strings 8 ?[s;versions 9 ?[s
value 1 Q;requestPolicy 2 ?*506
default 1 *Q;validValues 3 ?[Q;validRange 4 ?*507
min 1 ?*Q;max 2 ?*Q;step 3 ?*Q
counterSet 1 s;counters 2 ?{509;compatibilityGroups 3 ?[s
value 1 ?*Q;valueFrom 2 ?*510
capacityName 1 s
mapping 3 ?*512;overhead 4 ?*513
capacityKey 1 ?*s;capacityMultiplier 2 ?*Q;deviceMultiplier 3 ?*Q
perPod 1 ?*Q;perContainer 2 ?*Q
name 1 s;counters 2 ?{515
value 1 Q;consumptionPolicy 2 ?*506
metadata 1 ?12;spec 2 517;status 3 ?476
deviceSelector 1 ?*518;taint 2 ?353
driver 2 ?*s;pool 3 ?*s;device 4 ?*s;all 6 ?*b
metadata 1 ?12;spec 2 520;status 3 ?532
devices 1 521
requests 1 [522;constraints 2 ?[528;config 3 ?[529
name 1 s;exactly 2 ?*523;firstAvailable 3 ?[527
deviceClassName 1 s;selectors 2 ?[524;allocationMode 3 ?s;count 4 ?i;adminAccess 5 ?*b;tolerations 6 ?[149;capacity 7 ?*526;derivedAttributes 8 ?[25
cel 1 ?*525
expression 1 s
requests 1 ?{Q
name 1 s;deviceClassName 2 s;selectors 3 ?[524;allocationMode 4 ?s;count 5 ?i;tolerations 6 ?[149;capacity 7 ?*526;derivedAttributes 8 ?[25
requests 1 ?[s;matchAttribute 2 ?*s;distinctAttribute 3 ?*s
requests 1 ?[s; 2 530
opaque 1 ?*531
driver 1 s;parameters 2 R
allocation 1 ?*533;reservedFor 2 ?[538;devices 4 ?[539
devices 1 ?534;nodeSelector 3 ?*143;allocationTimestamp 5 ?*T
results 1 ?[535;config 2 ?[537
request 1 s;driver 2 s;pool 3 s;device 4 s;adminAccess 5 ?*b;tolerations 6 ?[149;bindingConditions 7 ?[s;bindingFailureConditions 8 ?[s;shareID 9 ?*s;consumedCapacity 10 ?{Q;skipNodeOperations 11 ?[s;consumedCounters 12 ?[536
counterSet 1 s;counters 2 {Q
source 1 s;requests 2 ?[s; 3 530
apiGroup 1 ?s;resource 3 s;name 4 s;uid 5 s
driver 1 s;pool 2 s;device 3 s;shareID 7 ?*s;conditions 4 [29;data 5 ?*R;networkData 6 ?*540
interfaceName 1 ?s;ips 2 ?[s;hardwareAddress 3 ?s
metadata 1 ?12;spec 2 542
selectors 1 ?[524;config 2 ?[543;extendedResourceName 4 ?*s;extendedResourceRequest 5 ?*544
 1 530
capacity 1 ?*526
metadata 1 ?12;spec 2 546
metadata 1 ?12;spec 2 520
metadata 1 ?12;spec 2 548;status 3 ?*549
driver 1 s;poolName 2 ?*s;limit 3 ?*i;defaultPartitionTypeAttribute 4 ?*s
poolCount 6 ?*i;pools 2 ?[550;conditions 3 ?[29
driver 1 ?s;poolName 2 ?s;generation 9 i;resourceSliceCount 8 ?*i;totalDevices 4 ?*i;allocatedDevices 5 ?*i;availableDevices 6 ?*i;unavailableDevices 7 ?*i;nodeName 3 ?*s;validationError 10 ?*s;partitionSummary 11 ?[551;shareableSummary 13 ?*552
attribute 4 ?s;type 1 ?s;total 2 ?*i;allocatable 3 ?*i
fullyAvailableDevices 1 ?*i;partiallyAvailableDevices 2 ?*i;capacity 3 ?[553
name 1 ?s;total 2 ?*Q;consumed 3 ?*Q;available 4 ?*Q
metadata 1 ?12;spec 2 555
driver 1 s;pool 2 502;nodeName 3 ?s;nodeSelector 4 ?*143;allNodes 5 ?b;devices 6 ?[556;perDeviceNodeSelection 7 ?*b;sharedCounters 8 ?[514;partitionTypeAttribute 9 ?*s;skipNodeOperations 10 ?[s
name 1 s;basic 2 ?*557
attributes 1 ?{504;capacity 2 ?{505;consumesCounters 3 ?[508;nodeName 4 ?*s;nodeSelector 5 ?*143;allNodes 6 ?*b;taints 7 ?[353;bindsToNode 8 ?*b;bindingConditions 9 ?[s;bindingFailureConditions 10 ?[s;allowMultipleAllocations 11 ?*b;nodeAllocatableResources 14 ?{511
metadata 1 ?12;spec 2 559;status 3 ?532
devices 1 560
requests 1 [561;constraints 2 ?[528;config 3 ?[529
name 1 s;deviceClassName 2 s;selectors 3 ?[524;allocationMode 4 ?s;count 5 ?i;adminAccess 6 ?*b;firstAvailable 7 ?[562;tolerations 8 ?[149;capacity 9 ?*526;derivedAttributes 10 ?[25
name 1 s;deviceClassName 2 s;selectors 3 ?[524;allocationMode 4 ?s;count 5 ?i;tolerations 7 ?[149;capacity 8 ?*526;derivedAttributes 9 ?[25
metadata 1 ?12;spec 2 564
metadata 1 ?12;spec 2 559
metadata 1 ?12;value 2 i;globalDefault 3 ?b;description 4 ?s;preemptionPolicy 5 ?*s
metadata 1 ?12;spec 2 567
controllerRef 1 ?*568;podGroupTemplates 2 [569;compositePodGroupTemplates 3 ?[572
apiGroup 1 ?s;kind 2 s;name 3 s
name 1 s;schedulingPolicy 2 570;schedulingConstraints 3 *178;resourceClaims 4 ?[181;disruptionMode 5 ?*180;priorityClassName 6 ?s;priority 7 ?*i;preemptionPolicy 8 ?*s
basic 1 ?*50;gang 2 ?*571
minCount 1 i
name 1 s;schedulingPolicy 2 573;schedulingConstraints 3 ?*178;disruptionMode 4 ?*180;priorityClassName 5 ?s;priority 6 ?*i;preemptionPolicy 7 ?*s;podGroupTemplates 8 ?[569;compositePodGroupTemplates 9 ?[572
basic 1 ?*50;gang 2 ?*574
minGroupCount 1 i
metadata 1 ?12;spec 2 576;status 3 ?578
parentCompositePodGroupName 1 ?*s;workloadRef 2 ?*577;schedulingPolicy 3 570;schedulingConstraints 4 ?*178;resourceClaims 5 ?[181;disruptionMode 6 ?*180;priorityClassName 7 ?s;priority 8 ?*i;preemptionPolicy 9 ?*s
workloadName 1 s;templateName 2 s
conditions 1 ?[29;resourceClaimStatuses 2 ?[328
metadata 1 ?12;spec 2 580;status 3 ?476
parentCompositePodGroupName 1 ?*s;workloadRef 2 *577;schedulingPolicy 3 573;schedulingConstraints 4 ?*178;disruptionMode 5 ?*180;priorityClassName 6 ?s;priority 7 ?*i;preemptionPolicy 8 ?*s
metadata 1 ?12;provisioner 2 s;parameters 3 ?{s;reclaimPolicy 4 ?*s;mountOptions 5 ?[s;allowVolumeExpansion 6 ?*b;volumeBindingMode 7 ?*s;allowedTopologies 8 ?[582
matchLabelExpressions 1 ?[583
key 1 s;values 2 [s
metadata 1 ?12;spec 2 585;status 3 ?587
attacher 1 s;source 2 586;nodeName 3 s
persistentVolumeName 1 ?*s;inlineVolumeSpec 2 ?*296
attached 1 b;attachmentMetadata 2 ?{s;attachError 3 ?*588;detachError 4 ?*588
time 1 ?T;message 2 ?s;errorCode 3 ?*i
metadata 1 ?12;spec 2 590
attachRequired 1 ?*b;podInfoOnMount 2 ?*b;volumeLifecycleModes 3 ?[s;storageCapacity 4 ?*b;fsGroupPolicy 5 ?*s;tokenRequests 6 ?[591;requiresRepublish 7 ?*b;seLinuxMount 8 ?*b;nodeAllocatableUpdatePeriodSeconds 9 ?*i;serviceAccountTokenInSecrets 10 ?*b;preventPodSchedulingIfMissing 11 ?*b
audience 1 s;expirationSeconds 2 ?*i
metadata 1 ?12;spec 2 593;status 3 ?597
drivers 1 [594;driverRegistrations 2 ?[596
name 1 s;nodeID 2 s;topologyKeys 3 [s;allocatable 4 ?*595
count 1 ?*i
name 1 s;nodeID 2 s
storageHealth 1 ?[598
name 1 s;healthConditions 2 ?[599
status 1 s;reason 2 s;message 3 ?s;accessMode 4 ?*s;volumeMode 5 ?*s;lastTransitionTime 6 ?T
metadata 1 ?12;nodeTopology 2 ?*18;storageClassName 3 s;capacity 4 ?*Q;maximumVolumeSize 5 ?*Q
metadata 1 ?12;driverName 2 s;parameters 3 ?{s
metadata 1 ?12;spec 2 ?603;status 3 ?605
resource 1 604
group 1 s;resource 2 s
conditions 1 ?[29;resourceVersion 2 ?s
versions 1 [s;serverAddressByClientCIDRs 2 [607
clientCIDR 1 s;serverAddress 2 s
name 1 s;versions 2 [609;preferredVersion 3 ?609;serverAddressByClientCIDRs 4 ?[607
groupVersion 1 s;version 2 s
metadata 1 ?12
metadata 1 ?12;status 2 ?612
observedGeneration 17 ?i;phase 1 ?s;conditions 2 ?[314;message 3 ?s;reason 4 ?s;nominatedNodeName 11 ?s;hostIP 5 ?s;hostIPs 16 ?[315;podIP 6 ?s;podIPs 12 ?[315;startTime 7 ?*T;initContainerStatuses 10 ?[316;containerStatuses 8 ?[316;qosClass 9 ?s;ephemeralContainerStatuses 13 ?[316;resize 14 ?s;resourceClaimStatuses 15 ?[328;extendedResourceClaimStatus 18 ?*329;allocatedResources 19 ?{Q;resources 20 ?*114;nodeAllocatableResourceClaimStatuses 21 ?[613
resourceClaimName 1 s;containers 2 ?[s;resources 3 {Q
metadata 1 ?12;spec 2 615
controllerRef 1 ?*568;podGroupTemplates 2 [616
name 1 s;schedulingPolicy 2 570;schedulingConstraints 3 *178;resourceClaims 4 ?[181;disruptionMode 5 ?*s;priorityClassName 6 ?s;priority 7 ?*i
metadata 1 ?12;spec 2 618;status 3 ?578
podGroupTemplateRef 1 *619;schedulingPolicy 2 570;schedulingConstraints 3 ?*178;resourceClaims 4 ?[181;disruptionMode 5 ?*s;priorityClassName 6 ?s;priority 7 ?*i
workload 1 *620
workloadName 1 s;podGroupTemplateName 2 s
metadata 1 ?12;spec 2 ?622;status 3 ?629
scaleTargetRef 1 239;minReplicas 2 ?*i;maxReplicas 3 i;metrics 4 ?[623
type 1 s;object 2 ?*624;pods 3 ?*625;resource 4 ?*626;containerResource 7 ?*627;external 5 ?*628
target 1 239;metricName 2 s;targetValue 3 Q;selector 4 ?*18;averageValue 5 ?*Q
metricName 1 s;targetAverageValue 2 Q;selector 3 ?*18
name 1 s;targetAverageUtilization 2 ?*i;targetAverageValue 3 ?*Q
name 1 s;targetAverageUtilization 2 ?*i;targetAverageValue 3 ?*Q;container 4 s
metricName 1 s;metricSelector 2 ?*18;targetValue 3 ?*Q;targetAverageValue 4 ?*Q
observedGeneration 1 ?*i;lastScaleTime 2 ?*T;currentReplicas 3 i;desiredReplicas 4 i;currentMetrics 5 [630;conditions 6 [170
type 1 s;object 2 ?*631;pods 3 ?*632;resource 4 ?*633;containerResource 7 ?*634;external 5 ?*635
target 1 239;metricName 2 s;currentValue 3 Q;selector 4 ?*18;averageValue 5 ?*Q
metricName 1 s;currentAverageValue 2 Q;selector 3 ?*18
name 1 s;currentAverageUtilization 2 ?*i;currentAverageValue 3 Q
name 1 s;currentAverageUtilization 2 ?*i;currentAverageValue 3 Q;container 4 s
metricName 1 s;metricSelector 2 ?*18;currentValue 3 Q;currentAverageValue 4 ?*Q
metadata 1 ?12;spec 2 ?637;status 3 ?640
scaleTargetRef 1 239;minReplicas 2 ?*i;maxReplicas 3 i;metrics 4 ?[245;behavior 5 ?*638
scaleUp 1 ?*639;scaleDown 2 ?*639
stabilizationWindowSeconds 3 ?*i;selectPolicy 1 ?*s;policies 2 ?[254
observedGeneration 1 ?*i;lastScaleTime 2 ?*T;currentReplicas 3 i;desiredReplicas 4 i;currentMetrics 5 [256;conditions 6 [170
metadata 1 ?12;spec 2 642
controllerRef 1 ?*568;podGroups 2 [643
name 1 s;policy 3 644
basic 2 ?*50;gang 3 ?*571
metadata 1 ?12;spec 2 646;status 3 ?286
signerName 1 s;podName 2 s;podUID 3 s;serviceAccountName 4 s;serviceAccountUID 5 s;nodeName 6 s;nodeUID 7 s;maxExpirationSeconds 8 ?*i;pkixPublicKey 9 y;proofOfPossession 10 y
metadata 1 ?12;spec 2 ?648;status 3 ?650
resource 1 649;continueToken 2 ?s
group 1 ?s;version 2 ?s;resource 3 ?s
conditions 1 ?[651;resourceVersion 2 ?s
type 1 s;status 2 s;lastUpdateTime 3 ?T;reason 4 ?s;message 5 ?s
metadata 1 ?12;spec 2 653
driver 1 s;pool 2 502;nodeName 3 ?s;nodeSelector 4 ?*143;allNodes 5 ?b;devices 6 [654
name 1 s;basic 2 ?*655
attributes 1 ?{656;capacity 2 ?{Q
int 2 ?*i;bool 3 ?*b;string 4 ?*s;version 5 ?*s
metadata 1 ?12;spec 2 658;status 3 ?662
devices 1 659
requests 1 [660;constraints 2 ?[661;config 3 ?[529
name 1 s;deviceClassName 2 s;selectors 3 ?[524;allocationMode 4 ?s;count 5 ?i;adminAccess 6 ?*b
requests 1 ?[s;matchAttribute 2 ?*s
allocation 1 ?*663;reservedFor 2 ?[538;devices 4 ?[666
devices 1 ?664;nodeSelector 3 ?*143
results 1 ?[665;config 2 ?[537
request 1 s;driver 2 s;pool 3 s;device 4 s;adminAccess 5 *b
driver 1 s;pool 2 s;device 3 s;conditions 4 [29;data 5 ?R;networkData 6 ?*540
metadata 1 ?12;spec 2 668
selectors 1 ?[524;config 2 ?[543
metadata 1 ?12;spec 2 670
metadata 1 ?12;spec 2 658
metadata 1 ?12;spec 2 ?672
leaseName 1 s;pingTime 2 ?*M;renewTime 3 ?*M;binaryVersion 4 ?s;emulationVersion 5 ?s;preferredStrategies 6 ?[s
metadata 1 ?12;spec 2 674;status 3 ?675
selectedNode 1 ?s;potentialNodes 2 ?[s
resourceClaims 1 ?[676
name 1 s;unsuitableNodes 2 ?[s
metadata 1 ?12;spec 2 678;status 3 ?679
resourceClassName 1 s;parametersRef 2 ?*568;allocationMode 3 ?s
driverName 1 ?s;allocation 2 ?*680;reservedFor 3 ?[538;deallocationRequested 4 ?b
resourceHandles 1 ?[681;availableOnNodes 2 ?*143;shareable 3 ?b
driverName 1 ?s;data 2 ?s;structuredData 5 ?*682
vendorClassParameters 1 ?R;vendorClaimParameters 2 ?R;nodeName 4 ?s;results 5 [683
vendorRequestParameters 1 ?R; 2 684
namedResources 1 ?*155
metadata 1 ?12;spec 2 674;status 3 ?686
resourceClaims 1 ?[687
name 1 ?s;unsuitableNodes 2 ?[s
metadata 1 ?12;driverName 2 s;parametersRef 3 ?*689;suitableNodes 4 ?*143;structuredParameters 5 ?*b
apiGroup 1 ?s;kind 2 s;name 3 s;namespace 4 ?s
metadata 1 ?12;spec 2 691
metadata 1 ?12;spec 2 678
metadata 1 ?12;nodeName 2 ?s;driverName 3 s; 4 693
namedResources 1 ?*694
instances 1 [695
name 1 s;attributes 2 ?[696
name 1 s; 2 697
quantity 6 ?*Q;bool 2 ?*b;int 7 ?*i;intSlice 8 ?*698;string 5 ?*s;stringSlice 9 ?*699;version 10 ?*s
ints 1 [i
strings 1 [s
metadata 1 ?12;generatedFrom 2 ?*568;shareable 3 ?b;driverRequests 4 ?[701
driverName 1 ?s;vendorParameters 2 ?R;requests 3 ?[702
vendorParameters 1 ?R; 2 703
namedResources 1 ?*8
metadata 1 ?12;generatedFrom 2 ?*689;vendorParameters 3 ?[705;filters 4 ?[706
driverName 1 ?s;parameters 2 ?R
driverName 1 ?s; 2 703
metadata 1 ?12;spec 2 ?708
nodeSelector 1 ?*143;perNodeHostBits 2 i;ipv4 3 s;ipv6 4 s
metadata 1 ?12;spec 2 ?710
privileged 1 ?b;defaultAddCapabilities 2 ?[s;requiredDropCapabilities 3 ?[s;allowedCapabilities 4 ?[s;volumes 5 ?[s;hostNetwork 6 ?b;hostPorts 7 ?[711;hostPID 8 ?b;hostIPC 9 ?b;seLinux 10 712;runAsUser 11 713;runAsGroup 22 ?*713;supplementalGroups 12 714;fsGroup 13 714;readOnlyRootFilesystem 14 ?b;defaultAllowPrivilegeEscalation 15 ?*b;allowPrivilegeEscalation 16 ?*b;allowedHostPaths 17 ?[715;allowedFlexVolumes 18 ?[716;allowedCSIDrivers 23 ?[155;allowedUnsafeSysctls 19 ?[s;forbiddenSysctls 20 ?[s;allowedProcMountTypes 21 ?[s;runtimeClass 24 ?*717
min 1 i;max 2 i
rule 1 s;seLinuxOptions 2 ?*133
rule 1 s;ranges 2 ?[711
rule 1 ?s;ranges 2 ?[711
pathPrefix 1 ?s;readOnly 2 ?b
driver 1 s
allowedRuntimeClassNames 1 [s;defaultRuntimeClassName 2 ?*s
metadata 1 ?12;template 2 ?719
metadata 1 ?12;spec 2 ?720
parallelism 1 ?*i;completions 2 ?*i;activeDeadlineSeconds 3 ?*i;podFailurePolicy 11 ?*721;backoffLimit 7 ?*i;selector 4 ?*18;manualSelector 5 ?*b;template 6 724;ttlSecondsAfterFinished 8 ?*i;completionMode 9 ?*s;suspend 10 ?*b
rules 1 [722
action 1 s;onExitCodes 2 *723;onPodConditions 3 [268
containerName 1 *s;operator 2 s;values 3 [i
metadata 1 ?12;spec 2 ?725
volumes 1 ?[726;initContainers 20 ?[743;containers 2 [743;ephemeralContainers 34 ?[754;restartPolicy 3 ?s;terminationGracePeriodSeconds 4 ?*i;activeDeadlineSeconds 5 ?*i;dnsPolicy 6 ?s;nodeSelector 7 ?{s;serviceAccountName 8 ?s;serviceAccount 9 ?s;automountServiceAccountToken 21 ?*b;nodeName 10 ?s;hostNetwork 11 ?b;hostPID 12 ?b;hostIPC 13 ?b;shareProcessNamespace 27 ?*b;securityContext 14 ?*755;imagePullSecrets 15 ?[69;hostname 16 ?s;subdomain 17 ?s;affinity 18 ?*756;schedulerName 19 ?s;tolerations 22 ?[149;hostAliases 23 ?[760;priorityClassName 24 ?s;priority 25 ?*i;dnsConfig 26 ?*151;readinessGates 28 ?[153;runtimeClassName 29 ?*s;enableServiceLinks 30 ?*b;preemptionPolicy 31 ?*s;overhead 32 ?{Q;topologySpreadConstraints 33 ?[154;setHostnameAsFQDN 35 ?*b;os 36 ?*155;hostUsers 37 ?*b;schedulingGates 38 ?[155;resourceClaims 39 ?[761
name 1 s; 2 727
hostPath 1 ?*60;emptyDir 2 ?*728;gcePersistentDisk 3 ?*62;awsElasticBlockStore 4 ?*63;gitRepo 5 ?*64;secret 6 ?*729;nfs 7 ?*67;iscsi 8 ?*68;glusterfs 9 ?*70;persistentVolumeClaim 10 ?*71;rbd 11 ?*72;flexVolume 12 ?*73;cinder 13 ?*74;cephfs 14 ?*75;flocker 15 ?*76;downwardAPI 16 ?*731;fc 17 ?*81;azureFile 18 ?*82;configMap 19 ?*733;vsphereVolume 20 ?*84;quobyte 21 ?*85;azureDisk 22 ?*86;photonPersistentDisk 23 ?*87;projected 26 ?*734;portworxVolume 24 ?*95;scaleIO 25 ?*96;storageos 27 ?*97;csi 28 ?*98;ephemeral 29 ?*739
medium 1 ?s;sizeLimit 2 ?*Q
secretName 1 ?s;items 2 ?[730;defaultMode 3 ?*i;optional 4 ?*b
key 1 s;path 2 s;mode 3 ?*i
items 1 ?[732;defaultMode 2 ?*i
path 1 s;fieldRef 2 ?*79;resourceFieldRef 3 ?*80;mode 4 ?*i
 1 69;items 2 ?[730;defaultMode 3 ?*i;optional 4 ?*b
sources 1 [735;defaultMode 2 ?*i
secret 1 ?*736;downwardAPI 2 ?*737;configMap 3 ?*736;serviceAccountToken 4 ?*738
 1 69;items 2 ?[730;optional 4 ?*b
items 1 ?[732
audience 1 ?s;expirationSeconds 2 ?*i;path 3 s
volumeClaimTemplate 1 ?*740
metadata 1 ?12;spec 2 741
accessModes 1 ?[s;selector 4 ?*18;resources 2 ?742;volumeName 3 ?s;storageClassName 5 ?*s;volumeMode 6 ?*s;dataSource 7 ?*103;dataSourceRef 8 ?*104
limits 1 ?{Q;requests 2 ?{Q;claims 3 ?[155
name 1 s;image 2 ?s;command 3 ?[s;args 4 ?[s;workingDir 5 ?s;ports 6 ?[107;envFrom 19 ?[108;env 7 ?[744;resources 8 ?742;volumeMounts 9 ?[746;volumeDevices 21 ?[120;livenessProbe 10 ?*747;readinessProbe 11 ?*747;startupProbe 22 ?*747;lifecycle 12 ?*751;terminationMessagePath 13 ?s;terminationMessagePolicy 20 ?s;imagePullPolicy 14 ?s;securityContext 15 ?*753;stdin 16 ?b;stdinOnce 17 ?b;tty 18 ?b
name 1 s;value 2 ?s;valueFrom 3 ?*745
fieldRef 1 ?*79;resourceFieldRef 2 ?*80;configMapKeyRef 3 ?*112;secretKeyRef 4 ?*112
name 1 s;readOnly 2 ?b;mountPath 3 s;subPath 4 ?s;mountPropagation 5 ?*s;subPathExpr 6 ?s
 1 748;initialDelaySeconds 2 ?i;timeoutSeconds 3 ?i;periodSeconds 4 ?i;successThreshold 5 ?i;failureThreshold 6 ?i;terminationGracePeriodSeconds 7 ?*i
exec 1 ?*123;httpGet 2 ?*749;tcpSocket 3 ?*126;grpc 4 ?*750
path 1 ?s;port 2 I;host 3 ?s;scheme 4 ?s;httpHeaders 5 ?[125
port 1 i;service 2 *s
postStart 1 ?*752;preStop 2 ?*752
exec 1 ?*123;httpGet 2 ?*749;tcpSocket 3 ?*126
capabilities 1 ?*132;privileged 2 ?*b;seLinuxOptions 3 ?*133;windowsOptions 10 ?*134;runAsUser 4 ?*i;runAsGroup 8 ?*i;runAsNonRoot 5 ?*b;readOnlyRootFilesystem 6 ?*b;allowPrivilegeEscalation 7 ?*b;procMount 9 ?*s;seccompProfile 11 ?*137
 1 743;targetContainerName 2 ?s
seLinuxOptions 1 ?*133;windowsOptions 8 ?*134;runAsUser 2 ?*i;runAsGroup 6 ?*i;runAsNonRoot 3 ?*b;supplementalGroups 4 ?[i;fsGroup 5 ?*i;sysctls 7 ?[125;fsGroupChangePolicy 9 ?*s;seccompProfile 10 ?*137
nodeAffinity 1 ?*142;podAffinity 2 ?*757;podAntiAffinity 3 ?*757
requiredDuringSchedulingIgnoredDuringExecution 1 ?[758;preferredDuringSchedulingIgnoredDuringExecution 2 ?[759
labelSelector 1 ?*18;namespaces 2 ?[s;topologyKey 3 s;namespaceSelector 4 ?*18
weight 1 i;podAffinityTerm 2 758
ip 1 ?s;hostnames 2 ?[s
name 1 s;source 2 ?762
resourceClaimName 1 ?*s;resourceClaimTemplateName 2 ?*s
metadata 1 ?12;spec 2 678;status 3 ?764
driverName 1 ?s;allocation 2 ?*765;reservedFor 3 ?[538;deallocationRequested 4 ?b
resourceHandle 1 ?s;availableOnNodes 2 ?*143;shareable 3 ?b
metadata 1 ?12;driverName 2 s;parametersRef 3 ?*689;suitableNodes 4 ?*143
metadata 1 ?12;template 2 ?768
metadata 1 ?12;spec 2 ?769
parallelism 1 ?*i;completions 2 ?*i;activeDeadlineSeconds 3 ?*i;backoffLimit 7 ?*i;selector 4 ?*18;manualSelector 5 ?*b;template 6 770;ttlSecondsAfterFinished 8 ?*i
metadata 1 ?12;spec 2 ?771
volumes 1 ?[772;initContainers 20 ?[777;containers 2 [777;ephemeralContainers 34 ?[781;restartPolicy 3 ?s;terminationGracePeriodSeconds 4 ?*i;activeDeadlineSeconds 5 ?*i;dnsPolicy 6 ?s;nodeSelector 7 ?{s;serviceAccountName 8 ?s;serviceAccount 9 ?s;automountServiceAccountToken 21 ?*b;nodeName 10 ?s;hostNetwork 11 ?b;hostPID 12 ?b;hostIPC 13 ?b;shareProcessNamespace 27 ?*b;securityContext 14 ?*782;imagePullSecrets 15 ?[69;hostname 16 ?s;subdomain 17 ?s;affinity 18 ?*783;schedulerName 19 ?s;tolerations 22 ?[149;hostAliases 23 ?[760;priorityClassName 24 ?s;priority 25 ?*i;dnsConfig 26 ?*151;readinessGates 28 ?[153;runtimeClassName 29 ?*s;enableServiceLinks 30 ?*b;preemptionPolicy 31 ?*s;overhead 32 ?{Q;topologySpreadConstraints 33 ?[787;setHostnameAsFQDN 35 ?*b
name 1 s; 2 773
hostPath 1 ?*60;emptyDir 2 ?*728;gcePersistentDisk 3 ?*62;awsElasticBlockStore 4 ?*63;gitRepo 5 ?*64;secret 6 ?*729;nfs 7 ?*67;iscsi 8 ?*68;glusterfs 9 ?*70;persistentVolumeClaim 10 ?*71;rbd 11 ?*72;flexVolume 12 ?*73;cinder 13 ?*74;cephfs 14 ?*75;flocker 15 ?*76;downwardAPI 16 ?*731;fc 17 ?*81;azureFile 18 ?*82;configMap 19 ?*733;vsphereVolume 20 ?*84;quobyte 21 ?*85;azureDisk 22 ?*86;photonPersistentDisk 23 ?*87;projected 26 ?*734;portworxVolume 24 ?*95;scaleIO 25 ?*96;storageos 27 ?*97;csi 28 ?*98;ephemeral 29 ?*774
volumeClaimTemplate 1 ?*775;readOnly 2 ?b
metadata 1 ?12;spec 2 776
accessModes 1 ?[s;selector 4 ?*18;resources 2 ?102;volumeName 3 ?s;storageClassName 5 ?*s;volumeMode 6 ?*s;dataSource 7 ?*103
name 1 s;image 2 ?s;command 3 ?[s;args 4 ?[s;workingDir 5 ?s;ports 6 ?[107;envFrom 19 ?[108;env 7 ?[744;resources 8 ?102;volumeMounts 9 ?[746;volumeDevices 21 ?[120;livenessProbe 10 ?*778;readinessProbe 11 ?*778;startupProbe 22 ?*778;lifecycle 12 ?*751;terminationMessagePath 13 ?s;terminationMessagePolicy 20 ?s;imagePullPolicy 14 ?s;securityContext 15 ?*779;stdin 16 ?b;stdinOnce 17 ?b;tty 18 ?b
 1 752;initialDelaySeconds 2 ?i;timeoutSeconds 3 ?i;periodSeconds 4 ?i;successThreshold 5 ?i;failureThreshold 6 ?i
capabilities 1 ?*132;privileged 2 ?*b;seLinuxOptions 3 ?*133;windowsOptions 10 ?*780;runAsUser 4 ?*i;runAsGroup 8 ?*i;runAsNonRoot 5 ?*b;readOnlyRootFilesystem 6 ?*b;allowPrivilegeEscalation 7 ?*b;procMount 9 ?*s;seccompProfile 11 ?*137
gmsaCredentialSpecName 1 ?*s;gmsaCredentialSpec 2 ?*s;runAsUserName 3 ?*s
 1 777;targetContainerName 2 ?s
seLinuxOptions 1 ?*133;windowsOptions 8 ?*780;runAsUser 2 ?*i;runAsGroup 6 ?*i;runAsNonRoot 3 ?*b;supplementalGroups 4 ?[i;fsGroup 5 ?*i;sysctls 7 ?[125;fsGroupChangePolicy 9 ?*s;seccompProfile 10 ?*137
nodeAffinity 1 ?*142;podAffinity 2 ?*784;podAntiAffinity 3 ?*784
requiredDuringSchedulingIgnoredDuringExecution 1 ?[785;preferredDuringSchedulingIgnoredDuringExecution 2 ?[786
labelSelector 1 ?*18;namespaces 2 ?[s;topologyKey 3 s
weight 1 i;podAffinityTerm 2 785
maxSkew 1 i;topologyKey 2 s;whenUnsatisfiable 3 s;labelSelector 4 ?*18
metadata 1 ?12;spec 2 ?789;status 3 ?790
schedule 1 s;startingDeadlineSeconds 2 ?*i;concurrencyPolicy 3 ?s;suspend 4 ?*b;jobTemplate 5 768;successfulJobsHistoryLimit 6 ?*i;failedJobsHistoryLimit 7 ?*i
active 1 ?[277;lastScheduleTime 4 ?*T
metadata 1 ?12;ephemeralContainers 2 [781
metadata 1 ?12;addressType 4 s;endpoints 2 [793;ports 3 [395
addresses 1 [s;conditions 2 ?794;hostname 3 ?*s;targetRef 4 ?*277;topology 5 ?{s
ready 1 ?*b
metadata 1 ?12;spec 2 ?796
selector 1 ?18;env 2 ?[744;envFrom 3 ?[108;volumes 4 ?[772;volumeMounts 5 ?[746
metadata 1 ?12;spec 2 ?798
policy 1 799;webhook 2 800
level 1 s;stages 2 [s
throttle 1 ?*801;clientConfig 2 802
qps 1 ?*i;burst 2 ?*i
url 1 ?*s;service 2 ?*36;caBundle 3 ?y`
