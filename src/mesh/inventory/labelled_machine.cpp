#include "inventory/labelled_machine.hpp"

#include <array>

#include "model/documents/fields.hpp"

namespace p2p {
namespace {

constexpr std::array labelled_machine_fields{
    field<&LabelledMachine::node_id>("node_id"),
    field<&LabelledMachine::labels>("labels"),
    field<&LabelledMachine::is_changed>("changed"),
    field<&LabelledMachine::warning>("warning", "Why another machine could use these labels").omit_empty(),
    field<&LabelledMachine::secrets_granted>("secrets_granted").omit_empty(),
    field<&LabelledMachine::secrets_to_replace>("secrets_to_replace").omit_empty(),
    field<&LabelledMachine::is_confirmed>("confirmed", "Whether the machine itself has stored its labels"),
    field<&LabelledMachine::reason>("reason", "Why it has not confirmed").omit_empty()};

}  // namespace

constinit const DocumentType LabelledMachine::document =
    document_type<LabelledMachine>(labelled_machine_fields);

}  // namespace p2p
