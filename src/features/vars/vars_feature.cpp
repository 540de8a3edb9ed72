#include "vars/vars_feature.hpp"

#include "vars/cluster_vars.hpp"

namespace p2p {
namespace {

class VarsFeature final : public Feature {
 public:
  explicit VarsFeature(VarsContext& node)
      : node_(node), own_(node, std::bind_front(&ClusterVars::serve, &cluster_)), cluster_(node, own_) {
    node.add_routes(var_routes(cluster_));
  }

  [[nodiscard]] Variables& variables() { return cluster_; }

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
  [[nodiscard]] std::vector<LeftBehind> left_by(const std::string& user) const override {
    return cluster_.left_by(user);
  }

 private:
  VarsContext& node_;
  MachineVars own_;
  ClusterVars cluster_;
};

}  // namespace

Providing<Variables> install_vars(VarsContext& node) {
  auto feature = std::make_unique<VarsFeature>(node);
  return {feature->variables(), std::move(feature)};
}

}  // namespace p2p
