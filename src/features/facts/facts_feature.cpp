#include "facts/facts_feature.hpp"

#include "facts/facts.hpp"

namespace p2p {

Providing<FactSource> install_facts(NodeContext& node) {
  auto facts = std::make_unique<Facts>(node);
  node.add_routes(fact_routes(*facts));
  FactSource& provided = *facts;
  return {provided, std::move(facts)};
}

}  // namespace p2p
