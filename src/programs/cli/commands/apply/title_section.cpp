// `title` and `color`: two keys before the first heading. Each is a section, so a file changes only those that it has.
#include "cli/commands/apply/file_section.hpp"
#include "cli/commands/apply/named_entries.hpp"
#include "cli/output/toml_files.hpp"
#include "notify/cluster_title.hpp"

namespace p2p {
namespace {

class TitleSection final : public FileSection {
 public:
  explicit TitleSection(std::string key) : key_(std::move(key)) {}

  [[nodiscard]] std::string_view name() const override { return key_; }

  [[nodiscard]] Value schema(Value& named) const override {
    const Value whole = entry_schema(TitleRequest::document, {}, named);
    return whole["properties"][key_];
  }

  [[nodiscard]] Result<void> read(const TomlNode& node, const std::filesystem::path&, CliContext&) override {
    if (!node.value.is_string()) return invalid_at(node, key_ + ": expected a text in quotes");
    Result<TitleRequest> request = from_request<TitleRequest>(Value::object().set(key_, node.value));
    if (!request) return invalid_at(node, request.error().message());
    request_ = *std::move(request);
    return {};
  }

  [[nodiscard]] Result<void> fetch(const ApplyConnection& connection, const NodeRows&) override {
    const Result<Value> response = connection.session.client().get(path);
    if (!response) return fail(response.error());
    known_ = readable_part<ClusterTitle>(*response);
    return {};
  }

  [[nodiscard]] Result<void> plan(const PlanInput&, ApplyPlan& plan) const override {
    ApplyStep step{.phase = ApplyPhase::title,
                   .title = (request_.applied_to({}).empty() ? "remove the " : "set the ") + key_,
                   .path = path,
                   .body = to_request(request_),
                   .object = "cluster",
                   .digest = known_.digest()};
    step.differences.compare(step.object, to_response(known_), to_response(request_.applied_to(known_)));
    if (!step.differences.empty()) plan.steps.push_back(std::move(step));
    return {};
  }

  [[nodiscard]] std::string exported(const ClusterModel&, ApplyPlan&) const override {
    const Value members = to_response(known_);
    return members[key_].is_null() ? "" : '\n' + key_ + " = " + toml_line(members[key_]) + '\n';
  }

 private:
  static constexpr const char* path = "/cluster/title";

  const std::string key_;
  TitleRequest request_;
  ClusterTitle known_;
};

}  // namespace

std::unique_ptr<FileSection> make_title_section() { return std::make_unique<TitleSection>("title"); }
std::unique_ptr<FileSection> make_color_section() { return std::make_unique<TitleSection>("color"); }

}  // namespace p2p
