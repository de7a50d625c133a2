//go:build scorecard

// Only the scorecard's recorder needs these components. They add hundreds of packages, so CI builds without them.
package main

import (
	"github.com/open-telemetry/opentelemetry-collector-contrib/exporter/loadbalancingexporter"
	"github.com/open-telemetry/opentelemetry-collector-contrib/exporter/prometheusexporter"
	"github.com/open-telemetry/opentelemetry-collector-contrib/processor/cumulativetodeltaprocessor"
	"github.com/open-telemetry/opentelemetry-collector-contrib/processor/deltatocumulativeprocessor"
	"github.com/open-telemetry/opentelemetry-collector-contrib/processor/groupbyattrsprocessor"
	"github.com/open-telemetry/opentelemetry-collector-contrib/processor/metricstransformprocessor"
	"github.com/open-telemetry/opentelemetry-collector-contrib/processor/spanprocessor"
)

func init() {
	extra.processors = append(extra.processors,
		cumulativetodeltaprocessor.NewFactory(),
		deltatocumulativeprocessor.NewFactory(),
		groupbyattrsprocessor.NewFactory(),
		metricstransformprocessor.NewFactory(),
		spanprocessor.NewFactory(),
	)
	extra.exporters = append(extra.exporters,
		loadbalancingexporter.NewFactory(),
		prometheusexporter.NewFactory(),
	)
}
