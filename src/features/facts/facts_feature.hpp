// The entry point of the feature `facts`.
#pragma once

#include "feature/fact_source.hpp"
#include "feature/feature.hpp"

namespace p2p {

[[nodiscard]] Providing<FactSource> install_facts(NodeContext& node);

}  // namespace p2p
