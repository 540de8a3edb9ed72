#include "feature/service_impact.hpp"

#include <algorithm>
#include <ranges>

#include "feature/maintenance.hpp"
#include "fleet/left_data.hpp"
#include "model/documents/fields.hpp"
#include "service_layer/change_route.hpp"

namespace p2p {
namespace {

/// Enough for a round trip to a machine that works.
constexpr std::chrono::milliseconds longest_urgent_survey{500};
/// The writer may wait a second for the machines' reports before it decides on a claim.
constexpr std::chrono::milliseconds longest_urgent_claim{1500};
/// Longer than the claims of a finished change last, and than a new writer needs to learn those of jobs.
constexpr std::chrono::seconds longest_claim_wait{10};
constexpr std::chrono::milliseconds claim_pause{500};

bool stops_copies(const ServiceLoss& loss) { return !loss.nodes.empty(); }

/// Gives the losses that are possible whatever the machines report.
Availability with_all_copies_ready(Availability known) {
  for (ServiceCopies& service : known.services)
    for (KnownCopy& copy : service.copies)
      copy = {.node = copy.node, .has_data = copy.has_data, .is_pinned = copy.is_pinned};
  return known;
}

bool may_stop_copies(const Availability& placed, Disruption change) {
  // Only the machines know the name of a service that differs from its folder's.
  if (std::ranges::count(placed.services, change.service, &ServiceCopies::service) == 0)
    change.service.clear();
  return std::ranges::any_of(losses_of(placed, change), &stops_copies);
}

Array loss_rows(const ServiceImpact& impact) {
  Array rows;
  std::ranges::transform(impact.losses, std::back_inserter(rows), &ServiceLoss::to_value);
  return rows;
}

/// Without the writer's permission, every service that loses a copy is at risk.
Result<void> check_impact_accepted(const ImpactQuestion& question, const Availability& known,
                                   const ServiceImpact& impact, const Clearance& clearance) {
  if (question.is_plan) return {};
  Risks risks = question.risks;
  std::ranges::move(relabelling_data_risks(known, question.change), std::back_inserter(risks));
  for (const ServiceLoss& loss : impact.losses) {
    if (loss.takes_last_copy())
      risks.push_back(loss.risk());
    else if (stops_copies(loss) && clearance.verdict != Clearance::Verdict::granted &&
             clearance.risks.empty())
      risks.push_back({Risk::Kind::outage, loss.service, clearance.obstacle});
  }
  for (const Risk& risk : clearance.risks)
    if (std::ranges::count(risks, risk.name(), &Risk::name) == 0) risks.push_back(risk);
  Result<void> accepted = question.options.accept.check(risks);
  if (!accepted) accepted.error().with("service_losses", loss_rows(impact));
  return accepted;
}

/// The writer also knows the copies that other work is about to stop.
ServiceImpact impact_of(Availability known, const Disruption& change, const Clearance& clearance) {
  for (ServiceCopies& service : known.services)
    for (KnownCopy& copy : service.copies)
      if (copy.serves() && clearance.last_copies.contains(service.service))
        copy.state = KnownCopy::State::starting;
  ServiceImpact impact{losses_of(known, change), availability_warnings(known, change)};
  for (const std::string& warning : clearance.warnings)
    if (std::ranges::count(impact.warnings, warning) == 0) impact.warnings.push_back(warning);
  return impact;
}

/// One change: surveys the copies, claims those that it stops, and repeats the claims while it is being made.
class Assessment : public std::enable_shared_from_this<Assessment> {
 public:
  using Done = std::move_only_function<void(AssessedImpact)>;

  Assessment(const NodeContext& node, Maintenance& maintenance, ImpactQuestion question, Done done)
      : node_(node), maintenance_(maintenance), question_(std::move(question)), done_(std::move(done)) {}

  void begin() {
    Availability placed = with_all_copies_ready(maintenance_.availability(began_));
    if (!may_stop_copies(placed, question_.change) && !may_spread(placed, question_.change)) {
      known_ = std::move(placed);
      return conclude();
    }
    if (question_.is_urgent) after(longest_urgent_survey, &Assessment::conclude_early);
    maintenance_.survey([self = shared_from_this()](const Availability& now) { self->on_survey(now); });
  }

 private:
  /// Whether nothing that the machines or the writer could say would refuse an urgent change.
  [[nodiscard]] bool is_hurried() const {
    const auto is_accepted = [this](const ServiceLoss& loss) {
      return question_.options.accept.covers(Risk::Kind::outage, loss.service);
    };
    return question_.is_urgent &&
           (question_.is_plan ||
            std::ranges::all_of(losses_of(with_all_copies_ready(known_), question_.change), is_accepted));
  }

  [[nodiscard]] bool has_unaccepted_outage() const {
    return !question_.options.accept.check(last_copy_risks(losses_of(known_, question_.change)));
  }

  void after(std::chrono::milliseconds pause, void (Assessment::*step)()) {
    node_.loop.post_at(node_.clock.now() + pause,
                       [self = shared_from_this(), step] { std::invoke(step, *self); });
  }

  /// Also for copies that are not ready, since they may become so.
  [[nodiscard]] ReservationRequest reservation(bool has_begun) const {
    ReservationRequest request{.job = "of " + node_.facts.node_id,
                               .accept = question_.options.accept,
                               .is_one_batch = true,
                               .is_change = true};
    if (question_.options.is_dry_run || question_.is_plan) return request;
    const bool insists = is_hurried();
    std::map<std::string, std::vector<std::string>> stopped;  // by node
    for (const ServiceLoss& loss : losses_of(with_all_copies_ready(known_), question_.change))
      for (const std::string& id : loss.nodes) stopped[id].push_back(loss.service);
    for (const auto& [id, services] : stopped)
      request.claims.push_back({.node = id,
                                .kind = MachineClaim::Kind::restart,
                                .has_begun = has_begun,
                                .insists = insists,
                                .services = services});
    return request;
  }

  void on_survey(const Availability& now) {
    if (!done_ || is_surveyed_) return;
    known_ = now;
    is_surveyed_ = true;
    if (!question_.is_plan &&
        !question_.options.accept.check(relabelling_data_risks(known_, question_.change)))
      return conclude();
    if (has_unaccepted_outage() || !question_.options.accept.check(question_.risks) ||
        reservation(false).claims.empty())
      return conclude();
    const std::string unanswered =
        "the copies could not be reserved in time, so other work may stop the remaining ones";
    clearance_ = {.verdict = Clearance::Verdict::pending, .obstacle = unanswered, .warnings = {unanswered}};
    after(is_hurried() ? longest_urgent_claim : longest_claim_wait, &Assessment::conclude);
    claim();
  }

  void claim() {
    if (!done_) return;
    maintenance_.reserve(reservation(false), [self = shared_from_this()](const Clearances& all) {
      self->clearance_ = std::ranges::max(std::views::values(all), {}, &Clearance::verdict);
      if (self->clearance_.verdict != Clearance::Verdict::pending) return self->conclude();
      self->after(claim_pause, &Assessment::claim);
    });
  }

  void repeat_claims() {
    if (changing_.expired()) return;
    if (const ReservationRequest request = reservation(true); !request.claims.empty())
      maintenance_.reserve(request, [self = shared_from_this()](const Clearances&) {
        self->after(claim_pause, &Assessment::repeat_claims);
      });
  }

  void conclude_early() {
    if (is_surveyed_) return;
    known_ = maintenance_.availability(began_);
    if (is_hurried()) return conclude();
    if (!has_unaccepted_outage()) on_survey(Availability(known_));
  }

  void conclude() {
    Done respond = std::exchange(done_, nullptr);
    if (!respond) return;
    const ImpactOptions& options = question_.options;
    if (node_.peers.revocations().is_revoked(*options.by))
      return respond(fail(Errc::unauthenticated, "revoked"));
    ServiceImpact impact = impact_of(known_, question_.change, clearance_);
    if (auto accepted = check_impact_accepted(question_, known_, impact, clearance_); !accepted)
      return respond(fail(accepted.error()));
    if (!question_.remark.empty())
      for (const ServiceLoss& loss : losses_of(with_all_copies_ready(known_), question_.change))
        impact.warnings.push_back(loss.service + ": " + question_.remark);
    impact.is_dry_run = options.is_dry_run;
    auto held = std::make_shared<const ServiceImpact>(std::move(impact));
    changing_ = held;
    repeat_claims();
    respond(std::move(held));
  }

  const NodeContext& node_;
  Maintenance& maintenance_;
  const ImpactQuestion question_;
  const Instant began_ = node_.clock.now();
  Done done_;  // null once it is concluded
  Availability known_;
  bool is_surveyed_ = false;
  Clearance clearance_;
  std::weak_ptr<const void> changing_;  // until the change has ended
};

constexpr std::array service_impact_fields{
    field<&ServiceImpact::is_dry_run>("dry_run").omit_empty(),
    computed<&loss_rows>("service_losses").schema("ServiceLosses").omit_empty(),
    field<&ServiceImpact::warnings>("warnings").omit_empty()};

Result<void> check_impact_flags(const Query& query) {
  for (const char* name : {"dry_run", "keep_available"})
    if (query.has(name) && !is_impact_flag_set(query, name) && query.get(name) != "0" &&
        query.get(name) != "false")
      return fail(Errc::invalid_request, std::string(name) + ": expected true or false");
  const Result<Acceptance> accepted = Acceptance::parse(query.all("accept"));
  return accepted ? Result<void>() : fail(accepted.error());
}

ImpactOptions impact_options_in(const Query& query, const Request& request) {
  return {is_impact_flag_set(query, "dry_run"), Acceptance::parse(query.all("accept")).value_or(Acceptance()),
          request.caller};
}

}  // namespace

constinit const DocumentType ServiceImpact::document = document_type<ServiceImpact>(service_impact_fields);

bool is_impact_flag_set(const Query& query, std::string_view name) {
  return query.get(name) == "1" || query.get(name) == "true";
}

void record_acceptance(const Acceptance& accepted, AuditEvent& event) {
  if (!accepted.empty()) event.params.set("accept", accepted.to_value());
}

std::optional<ImpactOptions> ImpactOptions::read(ApiContext& api, const Request& request,
                                                 HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return std::nullopt;
  const Result<void> valid = check_impact_flags(*query);
  if (valid) return impact_options_in(*query, request);
  respond_error(api, request, exchange, valid.error());
  return std::nullopt;
}

Result<void> ImpactOptions::prepare(ChangeCall& call) {
  const ImpactOptions options = of(call);
  call.is_dry_run = options.is_dry_run;
  record_acceptance(options.accept, call.event);
  return check_impact_flags(call.query);
}

ImpactOptions ImpactOptions::of(const ChangeCall& call) {
  return impact_options_in(call.query, call.request);
}

void reserve_impact(const NodeContext& node, Maintenance& maintenance, ImpactQuestion question,
                    std::move_only_function<void(AssessedImpact)> done) {
  std::make_shared<Assessment>(node, maintenance, std::move(question), std::move(done))->begin();
}

void assess_impact(const NodeContext& node, Maintenance& maintenance, ImpactQuestion question, NodeDone done,
                   std::move_only_function<void(const ServiceImpact&, NodeDone)> proceed) {
  reserve_impact(
      node, maintenance, std::move(question),
      [done = std::move(done), proceed = std::move(proceed)](const AssessedImpact& impact) mutable {
        if (!impact) return done(fail(impact.error()));
        proceed(**impact, [held = *impact, respond = std::move(done)](Result<Value> result) mutable {
          const Value report = to_response(*std::exchange(held, nullptr));
          if (result)
            for (const auto& [name, value] : report.as_object()) result->set(name, value);
          respond(std::move(result));
        });
      });
}

}  // namespace p2p
