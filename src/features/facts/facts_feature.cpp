#include "facts/facts_feature.hpp"

#include "facts/facts.hpp"

namespace p2p {

Installed install_facts(NodeContext& node) {
  auto facts = std::make_unique<Facts>(node);
  node.add_routes(fact_routes(*facts));
  node.api.match_facts = [&facts = *facts](const std::vector<std::string>& conditions, NodeDone done) {
    facts.ask(Value{{"kind", "match"}, {"where", Array(conditions.begin(), conditions.end())}},
              std::move(done));
  };
  return facts;
}

}  // namespace p2p
