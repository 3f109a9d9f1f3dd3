//! 副本登记: the stations and consoles that keep copies, and what people decide about those.

use maud::html;
use strongroom_profile::act::Act;
use strongroom_proto::holder::{
    CloseHolderRequest, Holder, ListCopiesRequest, ListHoldersRequest, Order, RegisteredCopy, ReleaseCopiesRequest,
    ResendCopiesRequest,
};
use strongroom_types::ItemDigest;

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::parts::matter::{self, named, table, two_lines};
use crate::parts::{self, Tone, cells};
use crate::reply::{Answer, Page, Stop};
use crate::sign::Signing;
use crate::visit::Visit;
use crate::words::t;
use crate::{time, url};

routes! {
    Page "/holders" [HolderList] list;
    Page "/holders/copies" [HolderList] copies;
    Form "/holders/release" [HolderRelease] release;
    Form "/holders/resend" [HolderResend] resend;
    Form "/holders/close" [HolderClose] close;
}

async fn list(v: &Visit) -> Answer {
    let (holders, next) = v.page(ListHoldersRequest::default()).await?;
    let row = |one: &Holder| {
        let with = |path| url::address(path, &[("holder", &one.holder_id)]);
        cells![
            two_lines(
                parts::link(v, &with("/holders/copies"), &one.holder_id),
                matter::said(v, "holder.kind", &one.kind)
            ),
            parts::count(one.copies),
            parts::count(one.to_erase),
            time::at(v, one.reported_unix_ms),
            html! {
                @for name in &one.closed_by { div { (parts::typed(name)) } }
                @if one.closed { (parts::tag(Tone::Amber, v.t("已注销", "given up"))) }
                @else if v.may(Act::HolderClose) { (parts::button(v, &with("/holders/close"), v.t("注销", "Give it up"))) }
            },
        ]
    };
    let table = table(v, "存放处|副本|待清除|最近变动|注销", "Holder|Copies|To erase|Last change|Given up by");
    Page::new(v.t("副本登记", "Copies")).show(html! {
        (matter::tabs(v, super::disposal::TABS))
        .box { (table.rows(holders.iter().map(row)).next(v, &next).show(v.t("还没有采集站或控制台登记副本。", "No station or console has registered copies."))) }
    })
}

async fn copies(v: &Visit) -> Answer {
    let (holder_id, ordered_only) = (v.text("holder"), v.get("all").is_empty());
    let (copies, next) = v.page(ListCopiesRequest { holder_id, ordered_only, ..Default::default() }).await?;
    let row = |one: &RegisteredCopy| {
        let digest = hex::encode(&one.blake3);
        let with = |path| url::address(path, &[("holder", v.get("holder")), ("copy", &digest)]);
        let standing = matter::said(v, "copy.standing", &one.standing);
        cells![
            two_lines(named(v, "device", &one.device_id), html! { code { (digest) } }),
            two_lines(parts::size(one.size_bytes), time::at(v, one.recorded_start_unix_ms)),
            html! { @if one.item_id.is_empty() { (standing) } @else { (parts::link(v, &parts::item_address(&one.item_id), &standing)) } },
            html! {
                @match one.order() {
                    Order::Erase => (v.t("待清除", "to be erased")),
                    Order::Recover | Order::Resend => (v.t("待重新上传", "to be sent again")),
                    Order::Withhold => { (v.t("暂不上传 ", "withheld ")) (parts::button(v, &with("/holders/release"), v.t("准予上传", "Release"))) },
                    Order::Unspecified => (parts::button(v, &with("/holders/resend"), v.t("核对并补传", "Check and resend"))),
                }
                @if !one.erasure_signed_by.is_empty() { div { (t!(v, "{} 已签署清除", "{} has signed for its erasure", one.erasure_signed_by)) } }
            },
        ]
    };
    let table = table(v, "副本|大小与录制时间|库内状态|指令", "Copy|Size and start|In the cluster|Order");
    let all = url::address("/holders/copies", &[("holder", v.get("holder")), ("all", "yes")]);
    Page::new(t!(v, "{} 的副本", "Copies at {}", v.get("holder"))).crumb("/holders", v.t("副本登记", "Copies")).show(html! {
        .box {
            (table.rows(copies.iter().map(row)).next(v, &next).show(v.t("没有待处理的副本。", "No copy waits for anything.")))
            @if ordered_only { (parts::button(v, &all, v.t("显示全部副本", "Show all copies"))) }
            p.small.dim {
                (v.t("清除副本须由管理员和保密部门分别以证书签署：", "To erase a copy, the custodian and the secrecy office each sign with a certificate: "))
                code { "strongroom holder erase" }
            }
        }
    })
}

async fn release(v: &Visit) -> Answer {
    let title = v.t("准予上传", "Release the copy");
    let about = v.t("采集站将把这份副本作为普通资料上传入库。", "The station will send this copy as ordinary footage.");
    let (holder_id, copies, reason) = ordered(v, title, about)?;
    let request = ReleaseCopiesRequest { holder_id, copies, reason, ..Default::default() };
    Signing::new(title.to_owned(), back(v)).decide(v, request).await?;
    v.done(&back(v))
}

async fn resend(v: &Visit) -> Answer {
    let about = v.t(
        "集群将回读该资料；如有缺失，采集站重新上传。",
        "The cluster reads the item back, and the station sends what it lacks.",
    );
    let (holder_id, copies, reason) = ordered(v, v.t("核对并补传", "Check and resend"), about)?;
    v.ask(ResendCopiesRequest { holder_id, copies, reason, ..Default::default() }).await?;
    v.done(&back(v))
}

async fn close(v: &Visit) -> Answer {
    let title = t!(v, "注销 {}", "Give up {}", v.get("holder"));
    Form::new(&title, "/holders")
        .about(v.t(
            "两人签署后，销毁和移交不再等待它；证明中会注明其副本未经确认清除。",
            "Once two people have signed, nothing waits for it. Certificates say that it never confirmed the erasure of its copies.",
        ))
        .field(Field::hidden("holder", v.get("holder")))
        .field(Field::area("reason", v.t("硬盘去向", "What became of its disk")))
        .button(v.t("下一步：签署", "Go on to sign"))
        .filled(v)?;
    let request = CloseHolderRequest { holder_id: v.text("holder"), reason: v.text("reason"), ..Default::default() };
    Signing::new(title, "/holders".to_owned()).decide(v, request).await?;
    v.done("/holders")
}

/// The holder, the copy and the reason, once the form is filled in.
fn ordered(v: &Visit, title: &str, about: &str) -> Result<(String, Vec<bytes::Bytes>, String), Stop> {
    let copy: ItemDigest = v.parse("copy")?;
    let hidden = ["holder", "copy"].map(|name| Field::hidden(name, v.get(name)));
    Form::new(title, back(v)).about(about).fields(hidden).field(Field::reason(v)).filled(v)?;
    Ok((v.text("holder"), vec![copy.into()], v.text("reason")))
}

fn back(v: &Visit) -> String {
    url::address("/holders/copies", &[("holder", v.get("holder"))])
}
