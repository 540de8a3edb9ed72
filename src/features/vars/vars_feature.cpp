#include "vars/vars_feature.hpp"

#include "vars/cluster_vars.hpp"

namespace p2p {
namespace {

class VarsFeature final : public Feature {
 public:
  explicit VarsFeature(NodeContext& node)
      : node_(node), own_(node, std::bind_front(&ClusterVars::serve, &cluster_)), cluster_(node, own_) {
    node.add_routes(var_routes(cluster_));
  }

  void tick() override {
    if (node_.is_stopping) return;
    cluster_.tick();
    own_.tick();
  }
  [[nodiscard]] std::vector<FeatureProblem> problems() const override {
    std::vector<FeatureProblem> all = own_.problems();
    for (FeatureProblem& problem : cluster_.problems()) all.push_back(std::move(problem));
    return all;
  }

 private:
  NodeContext& node_;
  MachineVars own_;
  ClusterVars cluster_;
};

}  // namespace

Installed install_vars(NodeContext& node) { return std::make_unique<VarsFeature>(node); }

}  // namespace p2p
