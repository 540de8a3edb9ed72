// The stored form of the table of deployments. Every earlier release reads these names.
#include <algorithm>
#include <utility>

#include "deploy/table/deployment.hpp"
#include "fleet/broadcast_options.hpp"
#include "model/documents/coded_field.hpp"

namespace p2p {

/// An unknown member makes the row unreadable, because it may limit the user's rights.
template <>
struct MemberCodec<TokenOrigin> {
  static constexpr const char* schema = R"({"type": "object"})";
  static Result<TokenOrigin> read(const Value& given) {
    std::optional<TokenOrigin> origin = TokenOrigin::read(given);
    if (!origin || origin->to_value().size() != given.size())
      return fail(Errc::parse_error, "credential: a member is invalid or unknown");
    return *std::move(origin);
  }
  static Value write(const TokenOrigin& origin) { return origin.to_value(); }
};

namespace {

struct AsDeployedSelector {
  using Type = NodeSelector;
  static constexpr const char* schema = R"({"type": "object"})";
  static Result<NodeSelector> read(const Value& given, std::string_view member) {
    Result<DeployedSelector> stored = from_stored<DeployedSelector>(given);
    if (!stored) return fail(Errc::parse_error, std::string(member) + ": " + stored.error().message());
    return std::move(stored->select);
  }
  static Value write(const NodeSelector& select) { return selector_value(select); }
};

// `Placed` is Deployment or Deployment::Before.

template <class Placed>
std::vector<std::string> other_packages(const Placed& placed) {
  std::vector<std::string> others;
  for (const Deployment::Release& release : placed.history)
    if (release.package != placed.package && std::ranges::count(others, release.package) == 0)
      others.push_back(release.package);
  return others;
}

/// A table of protocol level 1 does not say where earlier versions ran, so they get today's selection.
template <class Placed>
Result<void> complete_history(Placed& placed) {
  const std::vector<std::string> packages = std::exchange(placed.stored_previous, {});
  if (placed.history.empty())
    for (const std::string& package : packages) placed.history.push_back({package, placed.select});
  return {};
}

/// `previous` is for nodes of protocol level 1. Its first field only reads, and its second only writes.
template <class Placed>
constexpr auto placement_fields_and(auto... more) {
  return std::array{field<&Placed::package>("package").required(),
                    coded_field<AsDeployedSelector, &Placed::select>("select"),
                    field<&Placed::stored_previous>("previous").omit_empty(),
                    computed<&other_packages<Placed>>("previous"),
                    field<&Placed::history>("history"),
                    field<&Placed::canaries>("canaries"),
                    field<&Placed::replace>("replace"),
                    field<&Placed::copies>("copies").omit_empty().null_is_absent(),
                    coded_field<AsDeployedSelector, &Placed::by_labels>("by_labels").omit_empty(),
                    field<&Placed::asked>("asked").omit_empty().null_is_absent(),
                    more...};
}

}  // namespace

constexpr std::array deployed_selector_fields{
    field<&DeployedSelector::select, &NodeSelector::nodes>("nodes").omit_empty(),
    field<&DeployedSelector::select, &NodeSelector::roles>("role").omit_empty(),
    field<&DeployedSelector::select, &NodeSelector::tags>("tags").omit_empty(),
    field<&DeployedSelector::select, &NodeSelector::services>("service").omit_empty(),
    field<&DeployedSelector::select, &NodeSelector::status>("status").omit_empty(),
    field<&DeployedSelector::select, &NodeSelector::labels>("labels").omit_empty()};
constinit const DocumentType DeployedSelector::document =
    document_type<DeployedSelector>(deployed_selector_fields);

constexpr std::array asked_selector_fields{field<&AskedSelector::select>("select"),
                                           field<&AskedSelector::resolved>("resolved")};
constinit const DocumentType AskedSelector::document = document_type<AskedSelector>(asked_selector_fields);

constexpr std::array rollout_node_fields{
    field<&RolloutNode::id>("id").required(),
    field<&RolloutNode::step>("step"),
    field<&RolloutNode::outcome>("outcome").required().one_of("open|good|failed|skipped"),
    field<&RolloutNode::before>("before").omit_empty(),
    field<&RolloutNode::error>("error").omit_empty(),
    field<&RolloutNode::output>("output").omit_empty()};
constinit const DocumentType RolloutNode::document = document_type<RolloutNode>(rollout_node_fields);

constexpr std::array rollout_fields{field<&Rollout::status>("status").required().one_of(rollout_statuses),
                                    field<&Rollout::package>("package"),
                                    field<&Rollout::step>("step"),
                                    field<&Rollout::steps>("steps"),
                                    field<&Rollout::max_failures>("max_failures"),
                                    field<&Rollout::healthy_for>("healthy_for_ms"),
                                    field<&Rollout::may_roll_back>("rollback"),
                                    field<&Rollout::is_rolling_back>("rolling_back"),
                                    field<&Rollout::error>("error"),
                                    field<&Rollout::nodes>("nodes").required(),
                                    field<&Rollout::is_canary>("canary"),
                                    field<&Rollout::removes>("removes"),
                                    field<&Rollout::kept_steps>("kept_steps").omit_empty(),
                                    field<&Rollout::batch>("batch").omit_empty(),
                                    field<&Rollout::is_rollback>("is_rollback").omit_empty(),
                                    field<&Rollout::is_on_trial>("on_trial").omit_empty(),
                                    field<&Rollout::renews_account>("renews_account").omit_empty(),
                                    field<&Rollout::kept_nodes>("kept_nodes").omit_empty(),
                                    field<&Rollout::is_undone_by_user>("undone_by_user").omit_empty(),
                                    field<&Rollout::inherited_on>("inherited_on").omit_empty()};
constinit const DocumentType Rollout::document = document_type<Rollout>(rollout_fields);

constexpr std::array copies_fields{field<&Copies::count>("count"),
                                   coded_field<AsDeployedSelector, &Copies::among>("among"),
                                   field<&Copies::replace_after>("replace_after_ms"),
                                   field<&Copies::replace_unhealthy>("replace_unhealthy_ms"),
                                   field<&Copies::is_exclusive>("exclusive"),
                                   field<&Copies::failover>("failover_ms").omit_empty(),
                                   field<&Copies::is_replace_after_given>("replace_after_given").omit_empty(),
                                   field<&Copies::credential>("credential")};
constinit const DocumentType Copies::document = document_type<Copies>(copies_fields);

constexpr std::array deployed_release_fields{
    field<&Deployment::Release::package>("package").required(),
    coded_field<AsDeployedSelector, &Deployment::Release::select>("select"),
    field<&Deployment::Release::copies>("copies").omit_empty().null_is_absent(),
    coded_field<AsDeployedSelector, &Deployment::Release::by_labels>("by_labels").omit_empty(),
    field<&Deployment::Release::asked>("asked").omit_empty().null_is_absent()};
constinit const DocumentType Deployment::Release::document =
    document_type<Deployment::Release>(deployed_release_fields);

constexpr auto deployed_before_fields = placement_fields_and<Deployment::Before>();
constinit const DocumentType Deployment::Before::document = document_type<Before>(deployed_before_fields);

constexpr auto deployment_fields = placement_fields_and<Deployment>(
    field<&Deployment::epochs>("epochs").when<&Deployment::copies>(),
    field<&Deployment::moves>("moves").one_of("moving|replaced|stuck|stopping").when<&Deployment::copies>(),
    field<&Deployment::programs>("programs").omit_empty(), field<&Deployment::service>("service").required(),
    field<&Deployment::files>("files").omit_empty(), field<&Deployment::replace_on>("replace_on"),
    field<&Deployment::by>("by"), field<&Deployment::at>("at"),
    field<&Deployment::release>("release").omit_empty().null_is_absent(),
    field<&Deployment::earlier_failover>("earlier_failover_ms").omit_empty(),
    field<&Deployment::claimed_nodes>("claimed_nodes").omit_empty(),
    field<&Deployment::stop_first_packages>("stop_first").omit_empty(),
    field<&Deployment::stateful_packages>("stateful").omit_empty(),
    field<&Deployment::stateless_packages>("stateless").omit_empty(),
    field<&Deployment::is_renewed>("is_renewed").omit_empty(),
    field<&Deployment::owner_packages>("owner_packages").omit_empty(),
    field<&Deployment::data_nodes>("data_nodes").omit_empty(),
    field<&Deployment::data_lost_on>("data_lost_on").omit_empty(),
    field<&Deployment::data_left_on>("data_left_on").omit_empty(),
    field<&Deployment::data_given_up_on>("data_given_up_on").omit_empty(),
    field<&Deployment::moved_from>("moved_from").omit_empty(),
    field<&Deployment::last_move>("last_move").omit_empty(),
    field<&Deployment::recent>("recent").omit_empty(),
    field<&Deployment::is_recent_cut>("recent_is_cut").omit_empty(),
    field<&Deployment::rollout>("rollout").required(),
    field<&Deployment::credential>("credential")
        .omit_empty()
        .null_is_absent()
        .when<&Deployment::is_rolling>(),
    field<&Deployment::before>("before").omit_empty().null_is_absent());
constinit const DocumentType Deployment::document = document_type<Deployment>(deployment_fields);

constexpr std::array deployment_table_fields{field<&DeploymentTable::version>("version").required(),
                                             field<&DeploymentTable::deployments>("deployments").required(),
                                             field<&DeploymentTable::last_epoch>("last_epoch"),
                                             field<&DeploymentTable::has_options>("has_options")};
constinit const DocumentType DeploymentTable::document =
    document_type<DeploymentTable>(deployment_table_fields);

Result<void> Deployment::Before::validate() { return complete_history(*this); }
Result<void> Deployment::validate() { return complete_history(*this); }
std::vector<std::string> Deployment::previous() const { return other_packages(*this); }

std::string_view rollout_status_name(RolloutStatus status) {
  return choices_of({.choices = rollout_statuses}).at(static_cast<std::size_t>(status));
}

}  // namespace p2p
