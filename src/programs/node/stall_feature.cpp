#include "node/stall_feature.hpp"

#include <utility>

#include "base/files/disk_wait.hpp"

namespace p2p {
namespace {

class StallReport final : public Feature {
 public:
  explicit StallReport(Log& log) : log_(log) {}

  void tick() override {
    const std::vector<FeatureProblem> found = problems();
    const bool is_stalled = !found.empty();
    if (std::exchange(was_stalled_, is_stalled) == is_stalled) return;
    if (is_stalled)
      log_.warn("Disk", "{}", found.front().reason);
    else
      log_.info("Disk", "the disk responds again");
  }

  [[nodiscard]] std::vector<FeatureProblem> problems() const override {
    const Result<void> responds = check_disk_responds();
    if (responds) return {};
    return {make_problem(ProblemCode::disk_stalled, {responds.error().message()})};
  }

  void add_metrics(MetricsText& text) const override {
    text.gauge("p2p_disk_stalled", "1 while a write of this node has waited for the disk for more than 5 s",
               check_disk_responds() ? 0 : 1);
    text.counter("p2p_main_loop_syncs_total", "Syncs of files for which the main loop has waited",
                 static_cast<double>(LimitedDiskWaits::count()));
  }

 private:
  Log& log_;
  bool was_stalled_ = false;
};

}  // namespace

Installed install_stall_report(NodeContext& node) { return std::make_unique<StallReport>(node.log); }

}  // namespace p2p
