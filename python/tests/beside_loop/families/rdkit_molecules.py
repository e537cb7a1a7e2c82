"""Molecules of RDKit, with the names, properties and digits that its pickle leaves out."""

from rdkit import Chem
from rdkit.Chem import AllChem, Descriptors


def build_all(value):
    built = {name: Chem.MolFromSmiles("C[C@H](N)C(=O)O") for name in ("atom", "bond", "position")}
    built["name"] = Chem.MolFromSmiles(f"CCO ethanol{value}")
    built["property"] = Chem.MolFromSmiles("c1ccccc1O")
    built["property"].SetDoubleProp("activity", value)
    built["editable"] = Chem.RWMol(built["property"])
    built["atom"].GetAtomWithIdx(0).SetDoubleProp("shift", value)
    built["bond"].GetBondWithIdx(0).SetDoubleProp("order", value)
    AllChem.Compute2DCoords(built["position"])
    built["position"].GetConformer().SetAtomPosition(0, (1 + value * 1e-12, 0, 0))
    built["charges"] = Chem.MolFromSmiles("CCO")
    AllChem.ComputeGasteigerCharges(built["charges"], nIter=value)
    return built


def evaluate(one):
    atom = one.GetAtomWithIdx(0)
    return {
        "name": one.GetProp("_Name") if one.HasProp("_Name") else "",
        "properties": [x.GetPropsAsDict(False, False) for x in (one, atom, one.GetBondWithIdx(0))],
        "charge": atom.GetProp("_GasteigerCharge") if atom.HasProp("_GasteigerCharge") else "",
        "positions": [x.GetPositions() for x in one.GetConformers()],
        "logP": Descriptors.MolLogP(one),
    }


objects = build_all(1)
# %% use
for one in objects.values():
    evaluate(one)
    print(Chem.MolToSmiles(one), Descriptors.TPSA(one), Descriptors.LabuteASA(one))
# %% change
objects = build_all(2)
