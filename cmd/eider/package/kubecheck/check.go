package main

import (
	"errors"
	"fmt"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/kubernetes/pkg/apis/apps"
	_ "k8s.io/kubernetes/pkg/apis/apps/install"
	appscheck "k8s.io/kubernetes/pkg/apis/apps/validation"
	"k8s.io/kubernetes/pkg/apis/core"
	_ "k8s.io/kubernetes/pkg/apis/core/install"
	corecheck "k8s.io/kubernetes/pkg/apis/core/validation"
	"k8s.io/kubernetes/pkg/apis/networking"
	_ "k8s.io/kubernetes/pkg/apis/networking/install"
	networkingcheck "k8s.io/kubernetes/pkg/apis/networking/validation"
	"k8s.io/kubernetes/pkg/apis/policy"
	_ "k8s.io/kubernetes/pkg/apis/policy/install"
	policycheck "k8s.io/kubernetes/pkg/apis/policy/validation"
	security "k8s.io/pod-security-admission/api"
	securitycheck "k8s.io/pod-security-admission/policy"
)

// namespace is assigned to objects before validation, as an API server does.
const namespace = "default"

// check returns the reasons why an API server would reject o.
func check(o runtime.Object) error {
	switch o := o.(type) {
	case *appsv1.StatefulSet:
		o.Namespace = namespace
		var in apps.StatefulSet
		if err := toInternal(o, &in); err != nil {
			return err
		}
		errs := appscheck.ValidateStatefulSet(&in, appscheck.StatefulSetValidationOptions{}, corecheck.PodValidationOptions{})
		return errors.Join(errs.ToAggregate(), checkPodSecurity(&o.Spec.Template))
	case *corev1.Service:
		o.Namespace = namespace
		var in core.Service
		if err := toInternal(o, &in); err != nil {
			return err
		}
		allocate(&in)
		return corecheck.ValidateServiceCreate(&in).ToAggregate()
	case *corev1.ConfigMap:
		o.Namespace = namespace
		var in core.ConfigMap
		if err := toInternal(o, &in); err != nil {
			return err
		}
		return corecheck.ValidateConfigMap(&in).ToAggregate()
	case *policyv1.PodDisruptionBudget:
		o.Namespace = namespace
		var in policy.PodDisruptionBudget
		if err := toInternal(o, &in); err != nil {
			return err
		}
		return policycheck.ValidatePodDisruptionBudget(&in, policycheck.PodDisruptionBudgetValidationOptions{}).ToAggregate()
	case *networkingv1.NetworkPolicy:
		o.Namespace = namespace
		var in networking.NetworkPolicy
		if err := toInternal(o, &in); err != nil {
			return err
		}
		return networkingcheck.ValidateNetworkPolicy(&in, networkingcheck.NetworkPolicyValidationOptions{}).ToAggregate()
	case *monitoring.ServiceMonitor, *monitoring.PrometheusRule:
		return nil // the keys were checked when decoding; the operator validates the rest
	default:
		return fmt.Errorf("unsupported kind %T", o)
	}
}

// allocate assigns the address and port that an API server allocates before validation.
func allocate(s *core.Service) {
	if s.Spec.ClusterIP == "" {
		s.Spec.ClusterIP = "192.0.2.1"
	}
	s.Spec.ClusterIPs = []string{s.Spec.ClusterIP}
	if s.Spec.Type == core.ServiceTypeLoadBalancer && s.Spec.ExternalTrafficPolicy == core.ServiceExternalTrafficPolicyLocal {
		s.Spec.HealthCheckNodePort = 30000
	}
}

// checkPodSecurity checks a pod template against the Pod Security level "restricted".
func checkPodSecurity(t *corev1.PodTemplateSpec) error {
	evaluator, err := securitycheck.NewEvaluator(securitycheck.DefaultChecks(), nil)
	if err != nil {
		return err
	}
	level := security.LevelVersion{Level: security.LevelRestricted, Version: security.LatestVersion()}
	meta := metav1.ObjectMeta{Name: "pod", Labels: t.Labels, Annotations: t.Annotations}
	result := securitycheck.AggregateCheckResults(evaluator.EvaluatePod(level, &meta, &t.Spec))
	if result.Allowed {
		return nil
	}
	return fmt.Errorf("violates PodSecurity %q: %s", level.Level, result.ForbiddenDetail())
}
