"""The comparison of answers fails where it must. Each test spoils the recorded answers of the last release."""

import copy
import unittest
from collections.abc import Callable
from typing import Any

import answers
import differences
from answers import LAST
from differences import TODAY, Answers, Difference, Kind, Reader, Reasons

RECORDED = answers.recorded()
FORM = "form fill disposal-approval DSP-2 --draft --no-pdf --to {to}"
LIST = "request list --output csv"
REQUEST = "request show REQ-3"
REPORT = "report month {month}"
NEW_CLIENT, OLD_CLIENT = Reader(LAST, TODAY, TODAY), Reader(LAST, LAST, TODAY)


def spoiled(reading: str, spoil: Callable[[dict[str, Any]], object]) -> Answers:
    answer = copy.deepcopy(RECORDED[reading])
    spoil(answer)
    return RECORDED | {reading: answer}


def found(reading: str, spoil: Callable[[dict[str, Any]], object]) -> list[Difference]:
    return differences.between(RECORDED, spoiled(reading, spoil))


def excused_by(those: list[Difference], reader: Reader = NEW_CLIENT) -> list[str]:
    """The headings under which a reason for everything would excuse them all."""
    assert those, "nothing differs"
    return [heading for heading in ("added", "corrected", "released") if not reason(heading).unexcused(reader, those)]


def reason(heading: str, pattern: str = "*", limits: str = "") -> Reasons:
    return Reasons(f"[[{heading}]]\nwhy = 'a test'\ndifferences = ['{pattern}']\n{limits}")


def table_of(answer: dict[str, Any]) -> list[list[str]]:
    return answer.get("csv") or differences.fields_and_table(answer["form"])[1]


def swap_two_columns(answer: dict[str, Any]) -> None:
    for row in table_of(answer):
        row[0], row[1] = row[1], row[0]


def new_column(index: int) -> Callable[[dict[str, Any]], None]:
    def insert(answer: dict[str, Any]) -> None:
        for row in table_of(answer):
            row.insert(index, "x")

    return insert


def in_state(state: object) -> Callable[[dict[str, Any]], object]:
    return lambda answer: answer["json"].update(state=state)


class Comparison(unittest.TestCase):
    def test_the_same_answers_do_not_differ(self) -> None:
        self.assertEqual(differences.between(RECORDED, copy.deepcopy(RECORDED)), [])

    def test_a_moved_column_fails_whatever_reason_is_written(self) -> None:
        for reading, told in [(FORM, "form column 序号"), (LIST, "csv column request")]:
            faults = answers.judge_quickly(RECORDED, spoiled(reading, swap_two_columns))
            self.assertIn(f"  {reading}: {told} has moved from 1 to 2    ({Kind.BREAK.value})", faults)
            self.assertEqual(excused_by(found(reading, swap_two_columns)), [])

    def test_a_new_column_is_an_addition_only_at_the_end(self) -> None:
        for reading in (FORM, LIST):
            last = found(reading, new_column(len(table_of(RECORDED[reading])[0])))
            self.assertEqual([it.kind for it in last], [Kind.ADDITION])
            self.assertIn("added", excused_by(last))
            self.assertEqual(excused_by(found(reading, new_column(1))), [])

    def test_a_field_between_those_of_a_form_fails(self) -> None:
        self.assertEqual(excused_by(found(FORM, lambda answer: answer["form"].insert(2, ["案号", "1"]))), [])

    def test_a_new_state_fails_whatever_reason_is_written(self) -> None:
        after = spoiled(REQUEST, in_state("paused"))
        told = f'  {REQUEST}: json.state: "pending" is now "paused", a new state    ({Kind.BREAK.value})'
        self.assertIn(told, answers.judge_quickly(RECORDED, after))
        for state in ("paused", "10", 10, "", None):
            self.assertEqual(excused_by(found(REQUEST, in_state(state))), [], state)

    def test_a_new_state_fails_in_csv_and_in_a_new_row(self) -> None:
        def in_a_cell(answer: dict[str, Any]) -> None:
            answer["csv"][1][answer["csv"][0].index("state")] = "paused"

        def in_a_row(answer: dict[str, Any]) -> None:
            answer["json"].append(answer["json"][0] | {"request": "REQ-99", "state": "paused"})

        self.assertEqual(excused_by(found(LIST, in_a_cell)), [])
        self.assertEqual(excused_by(found("request list", in_a_row)), [])

    def test_another_value_a_lost_row_and_another_exit_code_need_a_correction(self) -> None:
        for changed in [
            found(REQUEST, in_state("rejected")),
            found(REQUEST, lambda answer: answer.update(exit=1)),
            found(REPORT, lambda answer: answer["json"][0].update(count=99)),
            found(REPORT, lambda answer: answer["json"].pop(0)),
        ]:
            self.assertEqual(len(changed), 1, changed)
            self.assertEqual(excused_by(changed), ["corrected"])

    def test_a_lost_key_and_a_lost_output_fail_whatever_reason_is_written(self) -> None:
        self.assertEqual(excused_by(found(REQUEST, lambda answer: answer["json"].pop("state"))), [])
        self.assertEqual(excused_by(found(FORM, lambda answer: answer.pop("form"))), [])

    def test_a_new_figure_is_no_addition_for_a_released_client(self) -> None:
        row = found(REPORT, lambda answer: answer["json"].append(answer["json"][0] | {"figure": ""}))
        self.assertIn("added", excused_by(row))
        self.assertNotIn("added", excused_by(row, OLD_CLIENT))

    def test_only_what_the_last_release_has_too_is_released(self) -> None:
        moved = found(FORM, swap_two_columns)
        self.assertEqual(reason("released").unexcused(NEW_CLIENT, moved, released=moved), [])
        self.assertEqual(len(reason("released").unexcused(NEW_CLIENT, moved, released=moved[:1])), 1)

    def test_a_reason_excuses_only_what_it_names_and_fails_without_a_difference(self) -> None:
        new_key = found(REQUEST, lambda answer: answer["json"].update(colour="red"))
        fitting = reason("added", "request show *: json.colour is new")
        self.assertEqual(len(fitting.unused()), 1)
        self.assertEqual((fitting.unexcused(NEW_CLIENT, new_key), fitting.unused()), ([], []))
        for other in (reason("added", "hold show *"), reason("added", limits="nodes = '0.2.0'")):
            self.assertEqual((len(other.unexcused(NEW_CLIENT, new_key)), len(other.unused())), (1, 1))

    def test_a_reason_must_say_why(self) -> None:
        for text in ("[[added]]\ndifferences = ['*']", "[[changed]]\nwhy = 'x'\ndifferences = ['*']"):
            self.assertRaises(ValueError, Reasons, text)


if __name__ == "__main__":
    unittest.main()
