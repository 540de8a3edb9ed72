#include "history/history_feature.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "history/history_routes.hpp"
#include "history/history_store.hpp"
#include "history/recorder.hpp"

namespace p2p {
namespace {

/// How long a node that stops waits for the disk to take its last minute.
constexpr std::chrono::seconds last_write_timeout{2};

class HistoryFeature final : public Feature {
 public:
  explicit HistoryFeature(NodeContext& node)
      : node_(node), store_(node.loop, node.log, node.state.path() / node.home / "history") {
    history::add_history_routes(node, std::bind_front(&HistoryFeature::read, this));
    node.loop.post([this] { store_.save({}); });
  }

  void attach(BaseService& system) override {
    recorder_.restart();
    system_service::set_load_listener(system, std::bind_front(&HistoryFeature::record, this));
  }

  [[nodiscard]] std::vector<FeatureProblem> problems() const override {
    if (const std::string problem = store_.problem(); !problem.empty())
      return {make_problem(ProblemCode::history_not_saved, {problem})};
    return {};
  }

  void finish(Job done) override {
    const std::optional<history::MinuteRecord>& running = recorder_.running();
    if (!running) return done();
    const auto end = [waiting = std::make_shared<Job>(std::move(done))] {
      if (*waiting) std::exchange(*waiting, {})();
    };
    node_.loop.post_at(node_.clock.now() + last_write_timeout, end);
    store_.save({*running}, end);
  }

 private:
  void record(const system_service::MachineLoad& load) {
    const auto age = node_.clock.now().time_since_epoch() - load.read_at;
    const std::vector<history::MinuteRecord> ended = recorder_.add(load, node_.clock.wall() - age);
    if (!ended.empty() || store_.has_failed()) store_.save(ended);
  }

  void read(const history::Range& range, NodeDone done) {
    history::Steps steps(range);
    if (const auto& running = recorder_.running()) steps.add(*running);
    store_.read(std::move(steps), [this, done = std::move(done)](Result<Value> document) mutable {
      const std::string problem = store_.problem();
      if (document)
        document->set("node_id", node_.facts.node_id)
            .set("problem", problem.empty() ? Value() : Value(problem));
      done(std::move(document));
    });
  }

  NodeContext& node_;
  history::Recorder recorder_;
  history::HistoryStore store_;
};

}  // namespace

Installed install_history(NodeContext& node) { return std::make_unique<HistoryFeature>(node); }

}  // namespace p2p
