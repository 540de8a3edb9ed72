#include "access/documents/labels.hpp"

#include "access/documents/access_fields.hpp"

namespace p2p {
namespace {

constexpr std::array label_request_fields{
    coded_field<CheckedLabels, &LabelRequest::set>("set"), field<&LabelRequest::remove>("remove", "Keys"),
    field<&LabelRequest::nodes>("nodes", "Node ids, without globs").required()};

constexpr std::array labelled_machine_fields{
    field<&LabelledMachine::node_id>("node_id"),
    field<&LabelledMachine::labels>("labels"),
    field<&LabelledMachine::is_changed>("changed"),
    field<&LabelledMachine::warning>("warning", "Why another machine could use these labels").omit_empty(),
    field<&LabelledMachine::secrets_granted>("secrets_granted").omit_empty(),
    field<&LabelledMachine::secrets_to_replace>("secrets_to_replace").omit_empty(),
    field<&LabelledMachine::is_confirmed>("confirmed", "Whether the machine itself has stored its labels"),
    field<&LabelledMachine::reason>("reason", "Why it has not confirmed").omit_empty()};

constexpr std::array label_response_fields{field<&LabelResponse::nodes>("nodes"),
                                           embedded<&LabelResponse::impact>()};

}  // namespace

constinit const DocumentType LabelRequest::document = document_type<LabelRequest>(
    label_request_fields, {.rules = {.unknown_text = "unknown member {0}; expected nodes, set and remove",
                                     .null_is_absent = true}});
constinit const DocumentType LabelledMachine::document =
    document_type<LabelledMachine>(labelled_machine_fields);
constinit const DocumentType LabelResponse::document = document_type<LabelResponse>(label_response_fields);

Result<void> LabelRequest::validate() const {
  if (nodes.empty()) return fail(Errc::invalid_params, "nodes: expected the name of at least one node");
  if ((!set || set->empty()) && (!remove || remove->empty()))
    return fail(Errc::invalid_params,
                "nothing to change; give the labels to set in the field `set`, or the keys of the labels to "
                "remove in the field `remove`");
  if (!remove) return {};
  for (const std::string& key : *remove) {
    if (auto valid = check_label_key(key); !valid) return valid;
    if (set && set->contains(key))
      return fail(Errc::invalid_params, "label '" + key + "': it cannot be both set and removed");
  }
  return {};
}

}  // namespace p2p
