"""What can go wrong, besides `ValueError` and `TypeError` for arguments and `OSError` for files."""


class Error(Exception):
    """The base of this package's errors."""


class Refused(Error):
    """The cluster said no. Decide by `reason`: the sentences may be reworded in any release."""

    def __init__(self, reason: str, message: str, remedy: str = "", rule: str = "") -> None:
        super().__init__(reason, message, remedy, rule)
        self.reason, self.message, self.remedy, self.rule = reason, message, remedy, rule

    def __str__(self) -> str:
        return f"{self.reason}: {self.message}" + (f"; remedy: {self.remedy}" if self.remedy else "")


class Unavailable(Error):
    """No node made progress within the client's patience."""


class Unverified(Error):
    """A receipt, a copy or a text to sign is not what it should be."""


class KeepCard(Error):
    """A file has changed, the cluster has lost an item, or the camera is sealed as a suspected secret."""


def require(is_true: object, otherwise: str) -> None:
    if not is_true:
        raise Unverified(otherwise)
