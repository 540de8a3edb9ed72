#include "access/documents/labels.hpp"

#include "access/documents/access_fields.hpp"

namespace p2p {
namespace {

constexpr std::array label_request_fields{
    coded_field<CheckedLabels, &LabelRequest::set>("set"), field<&LabelRequest::remove>("remove", "Keys"),
    field<&LabelRequest::nodes>("nodes", "Node ids, without globs").required()};

constexpr std::array label_response_fields{field<&LabelResponse::nodes>("nodes"),
                                           embedded<&LabelResponse::impact>()};

}  // namespace

constinit const DocumentType LabelRequest::document = document_type<LabelRequest>(
    label_request_fields, {.rules = {.unknown_text = "unknown member {0}; expected nodes, set and remove",
                                     .null_is_absent = true}});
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
