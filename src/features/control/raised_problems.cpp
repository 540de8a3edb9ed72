#include "control/raised_problems.hpp"

#include <algorithm>

#include "base/secrets/digest.hpp"
#include "base/secrets/known_secrets.hpp"
#include "base/text/utf8.hpp"
#include "control/cluster_files.hpp"
#include "framework/service_registry.hpp"
#include "hosting/services_folder.hpp"
#include "model/documents/fields.hpp"

namespace p2p {
namespace {

/// A name has room for a machine's, and a text fits into the line of a notification.
constexpr std::size_t max_raised_name = 128, max_raised_text = 500;

bool is_raised_name(std::string_view name) {
  constexpr std::string_view allowed = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.:@/-";
  return !name.empty() && name.size() <= max_raised_name &&
         name.find_first_not_of(allowed) == std::string_view::npos;
}

bool is_raised_text(std::string_view text) {
  return !text.empty() && text.size() <= max_raised_text && is_utf8(text);
}

std::string raised_problem_id(std::string_view name) { return hex(as_text(sha256(name))); }

/// `status` would show only the first line.
std::string shown_problem_text(const std::string& given) {
  std::string text = masked_text(given);
  std::ranges::replace_if(text, [](char c) { return c == '\n' || c == '\r'; }, ' ');
  return text;
}

struct ProblemToRaise {
  std::string name{}, text{};
  static const DocumentType document;
};

struct ProblemToClear {
  std::string name{};
  static const DocumentType document;
};

constexpr const char* raised_name_rule = "1 to 128 letters, digits or characters of _.:@/-";
constexpr DocumentInfo raised_params_info{.rules = {.unknown_member = Errc::invalid_params}};

constexpr std::array problem_to_raise_fields{
    field<&ProblemToRaise::name>("name").required().matching(&is_raised_name, raised_name_rule),
    field<&ProblemToRaise::text>("text").required().matching(&is_raised_text, "1 to 500 bytes of UTF-8")};
constinit const DocumentType ProblemToRaise::document =
    document_type<ProblemToRaise>(problem_to_raise_fields, raised_params_info);

constexpr std::array problem_to_clear_fields{
    field<&ProblemToClear::name>("name").required().matching(&is_raised_name, raised_name_rule)};
constinit const DocumentType ProblemToClear::document =
    document_type<ProblemToClear>(problem_to_clear_fields, raised_params_info);

}  // namespace

constexpr std::array raised_problem_fields{
    field<&RaisedProblem::folder>("folder").required(), field<&RaisedProblem::service>("service").required(),
    field<&RaisedProblem::id>("id").required(), field<&RaisedProblem::name>("name").required(),
    field<&RaisedProblem::text>("text").required()};
constinit const DocumentType RaisedProblem::document = document_type<RaisedProblem>(raised_problem_fields);

constexpr std::array raised_problems_file_fields{field<&RaisedProblemsFile::problems>("problems").required()};
constinit const DocumentType RaisedProblemsFile::document =
    document_type<RaisedProblemsFile>(raised_problems_file_fields);

RaisedProblems::RaisedProblems(NodeContext& node, NodeMethods& methods)
    : node_(node), path_(node.home + '/' + raised_problems_file.file_name()) {
  load();
  methods.add("raise_problem", std::bind_front(&RaisedProblems::serve, this, &RaisedProblems::raise));
  methods.add("clear_problem", std::bind_front(&RaisedProblems::serve, this, &RaisedProblems::clear));
  node.services.on_withdrawn = [this](const std::string& folder) {
    remove_if([&](const RaisedProblem& each) { return each.folder == folder; });
  };
}

void RaisedProblems::tick() {
  if (!read_error_.empty()) load();
  // A folder may have been removed while the node was off. One that changes during the first scan is registered later.
  if (!node_.services_folder.first_scan_done())
    folders_known_at_ = node_.clock.now() + std::chrono::seconds(5);
  if (node_.clock.now() >= folders_known_at_ && !node_.is_stopping)
    remove_if(
        [this](const RaisedProblem& each) { return node_.services.find_folder(each.folder) == nullptr; });
  if (is_unsaved_) save();
}

std::vector<FeatureProblem> RaisedProblems::problems() const {
  std::vector<FeatureProblem> all;
  for (const RaisedProblem& each : file_.problems) {
    const SecretScope secrets(each.folder);
    all.push_back(
        make_problem(ProblemCode::service_raised, {each.service, each.name, masked_text(each.text)}));
    all.back().id.subject = each.name;  // also if it is a number or an address, which subjects otherwise omit
  }
  if (const std::string& error = read_error_.empty() ? save_error_ : read_error_; !error.empty())
    all.push_back(make_problem(ProblemCode::raised_problems_not_saved, {error}));
  return all;
}

/// A failed write does not fail the call: the change is in effect, and a service must be able to report a full disk.
void RaisedProblems::serve(Change change, const NodeMethods::Call& call, NodeMethods::Reply reply) {
  const ServiceSlot* const slot = node_.services.find(call.service);
  if (slot == nullptr) return reply(fail(Errc::unavailable, call.service + ": this copy has been removed"));
  const SecretScope secrets(slot->folder);
  Result<Value> outcome = (this->*change)(*slot, call.params);
  writes_.after_writes([to = std::move(reply), result = std::move(outcome)](const Result<void>&) mutable {
    to(std::move(result));
  });
}

Result<Value> RaisedProblems::raise(const ServiceSlot& slot, const Value& params) {
  const Result<ProblemToRaise> given = from_request<ProblemToRaise>(params);
  if (!given) return fail(given.error());
  RaisedProblem raised{.folder = slot.folder,
                       .service = slot.service,
                       .id = raised_problem_id(given->name),
                       .name = masked_text(given->name),
                       .text = shown_problem_text(given->text)};
  if (RaisedProblem* const known = find(raised)) {
    // A text may change with every call, so it waits for the next tick.
    if (known->text != raised.text || known->service != raised.service) is_unsaved_ = true;
    known->text = raised.text;
    known->service = raised.service;
    return Value();
  }
  if (auto room = check_room(slot); !room) return fail(room.error());
  node_.log.warn("Service." + slot.service, "raised the problem {}: {}", raised.name, raised.text);
  file_.problems.push_back(std::move(raised));
  save();
  return Value();
}

Result<Value> RaisedProblems::clear(const ServiceSlot& slot, const Value& params) {
  const Result<ProblemToClear> given = from_request<ProblemToClear>(params);
  if (!given) return fail(given.error());
  const std::string id = raised_problem_id(given->name);
  const bool was_raised =
      remove_if([&](const RaisedProblem& each) { return each.folder == slot.folder && each.id == id; });
  if (was_raised)
    node_.log.info("Service." + slot.service, "cleared the problem {}", masked_text(given->name));
  return Value(was_raised);
}

RaisedProblem* RaisedProblems::find(const RaisedProblem& wanted) {
  for (RaisedProblem& known : file_.problems)
    if (known.folder == wanted.folder && known.id == wanted.id) return &known;
  return nullptr;
}

Result<void> RaisedProblems::check_room(const ServiceSlot& slot) const {
  const auto refuse = [](std::string_view owner, std::size_t limit) {
    return fail(Errc::conflict, fmt::format("raise_problem: {} has {} problems, which is the limit; clear "
                                            "some, or report several under one name",
                                            owner, limit));
  };
  if (std::cmp_greater_equal(std::ranges::count(file_.problems, slot.folder, &RaisedProblem::folder),
                             max_per_service))
    return refuse(slot.service, max_per_service);
  if (file_.problems.size() >= max_per_node) return refuse("this machine", max_per_node);
  return {};
}

bool RaisedProblems::remove_if(const std::function<bool(const RaisedProblem&)>& has_ended) {
  if (std::erase_if(file_.problems, has_ended) == 0) return false;
  save();
  return true;
}

/// An unreadable file is left alone, so that its problems remain unknown after a restart too.
void RaisedProblems::load() {
  read_error_.clear();
  const Result<Secret> text = node_.state.read(path_);
  if (!text && text.error().code() == Errc::not_found) return;
  const Result<Value> stored = text ? json::parse(text->reveal()) : fail(text.error());
  Result<RaisedProblemsFile> read = stored ? from_stored<RaisedProblemsFile>(*stored) : fail(stored.error());
  if (!read) {
    read_error_ = fmt::format(
        "{} is unreadable, so earlier ones are missing; remove it once the services have repeated their "
        "checks ({})",
        (node_.state.path() / path_).native(), read.error().message());
    return;
  }
  file_.unknown = std::move(read->unknown);
  for (RaisedProblem& saved : read->problems)
    if (find(saved) == nullptr) file_.problems.push_back(std::move(saved));
}

void RaisedProblems::save() {
  is_unsaved_ = !read_error_.empty();
  if (is_unsaved_) return;
  writes_.replace([&state = node_.state, path = path_,
                   text = json::dump(to_stored(file_))] { return state.write(path, text); },
                  [this](const Result<void>& written) {
                    save_error_ = written ? std::string() : written.error().message();
                    if (!written) is_unsaved_ = true;
                  });
}

}  // namespace p2p
